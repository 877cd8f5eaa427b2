// Package relay connects a manager to the Docker Engines of the cluster.
//
// An engine offers its manager no access to its API. But it runs whatever it is assigned, and a task can mount the engine's socket. So the
// manager assigns the node a relay: a static program that is delivered as a config, in an image that the node already has. The relay dials
// the manager, shows a single-use ticket, and joins its connections to the engine's socket. Its task is never stored.
//
//	r, release, err := pool.Acquire(ctx, task, notice)
//	…
//	defer release()
//	reply, err := r.RoundTrip(request)
//
// One relay serves all callers of a node. It ends when it has been unused for a while, and when the engine's session ends. Each copy
// of a volume has a relay of its own: see Pool.Mount.
package relay

import (
	"context"
	"errors"
	"maps"
	"net"
	"sync"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/engines/dispatcher"
	"holdfast/manager/state/store"
)

const (
	maxRelays = 128
	// idleTime is how long an unused relay stays. It leaves the engine time to remove the container within a minute.
	idleTime = 50 * time.Second
	// noticeAfter is the delay before a caller gets the notice that the relay is waiting for a registry.
	noticeAfter = 2 * time.Second
)

// Assign gives the engine of a node a task that is not stored.
type Assign func(nodeID string, u dispatcher.Unstored) (*dispatcher.Guest, error)

// Config configures a Pool. All fields are required.
type Config struct {
	Door   *Door
	Assign Assign
	// HostOf returns the other manager that has the session of a node's engine, or nil if this one has it.
	HostOf    func(ctx context.Context, nodeID string) (holdfast.RelaysClient, error)
	Root      func() store.ReadTx
	ClusterID string
	Addr      func() string                             // returns this manager's advertised HOST:PORT
	Program   func(architecture string) ([]byte, error) // returns the relay's program
	Count     func(relays int)                          // called when the number of relays changes
	Full      func()                                    // called when a caller is refused because there are too many relays
}

// Pool starts relays on demand, and ends those that are unused.
type Pool struct {
	cfg Config

	mu     sync.Mutex
	relays map[string]*Relay // by node ID
	images map[string]string // by node ID: the ID of an image that an earlier relay has found there

	programs map[string]func() ([]byte, error) // by architecture; see program
}

// NewPool returns a pool without relays. It needs no Close, because each relay ends with the session of its engine.
func NewPool(cfg Config) *Pool {
	return &Pool{cfg: cfg, relays: map[string]*Relay{}, images: map[string]string{}, programs: map[string]func() ([]byte, error){}}
}

// Acquire returns the relay on a task's node, and starts one if necessary. The relay stays until release is called. If the start
// takes long, notice is called with the reason.
func (p *Pool) Acquire(ctx context.Context, target *api.Task, notice func(string)) (r *Relay, release func(), err error) {
	if r, err = p.use(target); err != nil {
		return nil, nil, err
	}
	release = sync.OnceFunc(func() { p.release(r) })
	slow := time.NewTicker(noticeAfter)
	defer slow.Stop()
	for {
		select {
		case <-r.ready:
			return r, release, nil
		case <-slow.C:
			if r.waitsForRegistry.Load() {
				notice("waiting for the registry: the node is checking the task's image")
				slow.Stop()
			}
		case <-r.ctx.Done():
			release()
			return nil, nil, context.Cause(r.ctx)
		case <-ctx.Done():
			release()
			return nil, nil, context.Cause(ctx)
		}
	}
}

// use returns the relay of a task's node, with one more user.
func (p *Pool) use(target *api.Task) (*Relay, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.relays[target.NodeID]
	if r == nil || r.ctx.Err() != nil {
		if r == nil && len(p.relays) >= maxRelays && !p.evict() {
			p.cfg.Full()
			return nil, errkind.New(errkind.Limit, "this manager already uses relays on %d nodes", maxRelays).
				WithHint("try again when other commands have finished")
		}
		r = newRelay()
		p.relays[target.NodeID] = r
		p.cfg.Count(len(p.relays))
		go func() {
			r.end(p.run(r, target))
			p.remove(target.NodeID, r)
		}()
	}
	r.users++
	return r, nil
}

// evict ends the relay that has been unused for the longest time. It returns false if all are in use.
func (p *Pool) evict() bool {
	oldest := ""
	for node, r := range p.relays {
		if r.users == 0 && (oldest == "" || r.idleSince.Before(p.relays[oldest].idleSince)) {
			oldest = node
		}
	}
	if oldest != "" {
		p.relays[oldest].end(nil)
		delete(p.relays, oldest)
	}
	return oldest != ""
}

func (p *Pool) release(r *Relay) {
	p.mu.Lock()
	defer p.mu.Unlock()
	r.users--
	if r.users > 0 {
		return
	}
	r.idleSince = time.Now()
	time.AfterFunc(idleTime, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if r.users == 0 && time.Since(r.idleSince) >= idleTime {
			r.end(nil)
		}
	})
}

func (p *Pool) remove(node string, r *Relay) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.relays[node] == r {
		delete(p.relays, node)
	}
	p.cfg.Count(len(p.relays))
}

// run runs a relay until it ends, and returns why it has ended.
func (p *Pool) run(r *Relay, target *api.Task) error {
	l, err := p.prepare(r.ctx, target)
	if err != nil {
		return err
	}
	go p.learnImage(r, target.NodeID)
	if known := p.takeImage(target.NodeID); known != "" {
		withKnown := l
		withKnown.image = image{reference: known}
		// The image may have been removed from the node since it was found.
		if err := r.run(p.cfg.Door, p.assign, withKnown); !isNotStarted(err) {
			return err
		}
	}
	if l.image.reference == "" {
		return errkind.New(errkind.Refused, "has no image in which the relay could run").
			WithHint("add --image with any image that the node has, or can pull")
	}
	return r.run(p.cfg.Door, p.assign, l)
}

func isNotStarted(err error) bool {
	_, ok := errors.AsType[errNotStarted](err)
	return ok
}

// prepare returns the launch of a relay, without its ticket.
func (p *Pool) prepare(ctx context.Context, target *api.Task) (l launch, err error) {
	tx := p.cfg.Root()
	l.node = store.Nodes.Get(tx, target.NodeID)
	if l.node == nil {
		return l, errkind.New(errkind.NotFound, "was removed")
	}
	if l.image, err = borrowedImage(tx, target); err != nil {
		return l, err
	}
	l.managers, err = resolve(ctx, p.cfg.Addr())
	return l, err
}

// resolve returns the IP addresses of a HOST:PORT. The relay resolves no names, because the image would determine how.
func resolve(ctx context.Context, addr string) ([]string, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	ips, err := net.DefaultResolver.LookupHost(ctx, host)
	if err != nil {
		return nil, errkind.New(errkind.Refused, "the manager could not resolve its own advertised address: %v", err)
	}
	for i, ip := range ips {
		ips[i] = net.JoinHostPort(ip, port)
	}
	return ips, nil
}

// program returns the relay's program, which must not be changed. It has megabytes, and is slow to unpack, so the relays that start at
// about the same time share it.
func (p *Pool) program(architecture string) ([]byte, error) {
	p.mu.Lock()
	load := p.programs[architecture]
	if load == nil {
		load = sync.OnceValues(func() ([]byte, error) { return p.cfg.Program(architecture) })
		p.programs[architecture] = load
		time.AfterFunc(idleTime, func() {
			p.mu.Lock()
			defer p.mu.Unlock()
			delete(p.programs, architecture)
		})
	}
	p.mu.Unlock()

	return load()
}

func (p *Pool) takeImage(node string) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	known := p.images[node]
	delete(p.images, node)
	return known
}

// learnImage remembers the ID of a relay's image for the next relay on its node. A failure only means that this borrows an image too.
func (p *Pool) learnImage(r *Relay, nodeID string) {
	select {
	case <-r.ready:
	case <-r.ctx.Done():
		return
	}
	found, err := r.ImageID(r.ctx)
	if err != nil {
		return
	}
	tx := p.cfg.Root()
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.images, func(node, _ string) bool { return store.Nodes.Version(tx, node) == 0 })
	p.images[nodeID] = found
}
