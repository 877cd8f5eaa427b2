package workers

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/gogo/protobuf/types"
	"golang.org/x/sync/errgroup"

	"holdfast/api"
)

// pause is the time before an engine tries something again.
const pause = 100 * time.Millisecond

// Worker is a simulated engine. Containers fail if the name of their image begins with "fails".
type Worker struct {
	ID string
	// Hostname may be set before Run. The default is the engine's IP address.
	Hostname string
	// Socket may be set before Run. It is the path of a socket that plays the engine's API, to which the engine then connects relays.
	Socket string

	from  string
	roots *x509.CertPool

	mu          sync.Mutex
	certificate tls.Certificate
	alpn        bool
	managers    managers
	last        string                // the ID of the last session; an engine that has just started has none
	containers  map[string]*container // by task
	secrets     map[string][]byte     // the data, by ID
	attached    map[string]bool       // networks in which the engine has an address
	reports     []*api.UpdateTaskStatusRequest_TaskStatusUpdate
	wake        chan struct{} // has a value if there are reports
	sessions    int           // that got their tasks
	lost        int           // containers that were removed since a first message lacked their task
	connected   bool          // the present session got its tasks
	end         context.CancelFunc
}

type container struct {
	state, desired api.TaskState
	fails          bool // instead of running
	isRelay        bool
	networks       []string // in which the engine needs an address of its own before it can create the container
}

// Containers returns the number of containers that have a state, without relays.
func (w *Worker) Containers(state api.TaskState) (n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.containers {
		if c.state == state && !c.isRelay {
			n++
		}
	}
	return n
}

// Sessions returns the number of sessions in which the engine got its tasks.
func (w *Worker) Sessions() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.sessions
}

// Connected reports whether the engine has a session now, in which it got its tasks.
func (w *Worker) Connected() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.connected
}

// Lost returns the number of running containers that the engine removed at the beginning of a session, because it was not told of them.
func (w *Worker) Lost() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.lost
}

// Reconnect breaks the connection to the manager. Run begins another session.
func (w *Worker) Reconnect() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.end != nil {
		w.end()
	}
}

// manager returns one of the managers that the engine knows.
func (w *Worker) manager() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.managers.choose()
}

// Run begins one session after another until ctx ends. It returns an error only if a manager does not keep to the protocol.
func (w *Worker) Run(ctx context.Context) error {
	for wait := pause; ctx.Err() == nil; {
		began := time.Now()
		addr := w.manager()
		err := w.session(ctx, addr)
		if broken, ok := err.(protocolError); ok { //nolint:errorlint // it is never wrapped
			return broken
		}
		w.mu.Lock()
		w.managers.observe(addr, bad)
		w.mu.Unlock()
		if time.Since(began) > maxPause {
			wait = pause
		}
		select {
		case <-time.After(rand.N(wait)):
		case <-ctx.Done():
		}
		wait = min(maxPause, pause+2*wait)
	}
	return nil
}

const (
	maxPause = 8 * time.Second // between two sessions
	maxBegin = 5 * time.Second // until a session has begun
)

// protocolError says what a manager did that would harm a real engine.
type protocolError string

func (e protocolError) Error() string { return string(e) }

// session serves one manager until something fails.
func (w *Worker) session(ctx context.Context, addr string) error {
	ctx, end := context.WithCancel(ctx)
	defer end()
	conn, err := w.dial(addr, w.config())
	if err != nil {
		return err
	}
	defer conn.Close()
	defer func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.connected = false
	}()
	client := api.NewDispatcherClient(conn)
	w.mu.Lock()
	last := w.last
	w.mu.Unlock()
	stream, err := client.Session(ctx, &api.SessionRequest{SessionID: last, Description: &api.NodeDescription{
		Hostname: cmp.Or(w.Hostname, w.from),
		Platform: &api.Platform{Os: "linux", Architecture: "x86_64"}, Resources: &api.Resources{NanoCPUs: 8e9, MemoryBytes: 16 << 30},
	}})
	if err != nil {
		return err
	}
	late := time.AfterFunc(maxBegin, end)
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	late.Stop()
	if err := w.learn(first); err != nil {
		return err
	}
	w.mu.Lock()
	w.end, w.wake = end, make(chan struct{}, 1)
	wake := w.wake
	w.mu.Unlock()
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error {
		for {
			m, err := stream.Recv()
			if err == nil {
				err = w.learn(m)
			}
			if err != nil {
				return err
			}
		}
	})
	group.Go(func() error { return w.beat(ctx, client, first.SessionID) })
	group.Go(func() error { return w.follow(ctx, client, first.SessionID) })
	group.Go(func() error { return w.report(ctx, client, first.SessionID, wake) })
	return group.Wait()
}

// learn remembers the managers, and the networks of the node. An engine that gets no managers never finds its cluster again.
func (w *Worker) learn(m *api.SessionMessage) error {
	if len(m.Managers) == 0 {
		return protocolError("a session message has no managers")
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.attached = map[string]bool{}
	w.managers.follow(m.Managers)
	w.last = m.SessionID
	for _, a := range m.Node.GetAttachments() { // a node that was removed is missing
		if _, err := overlay(a); err != nil {
			return err
		}
		w.attached[a.Network.ID] = true
	}
	for id, c := range w.containers {
		w.work(id, c)
	}
	return nil
}

// overlay reports whether an attachment is to a network between nodes. It fails if the attachment would crash a real engine.
func overlay(a *api.NetworkAttachment) (bool, error) {
	if a.Network == nil || a.Network.DriverState == nil || a.Network.IPAM == nil || a.Network.IPAM.Driver == nil {
		return false, protocolError(fmt.Sprintf("a network is not complete: %v", a.Network))
	}
	return a.Network.DriverState.Name == "overlay", nil
}

func (w *Worker) beat(ctx context.Context, client api.DispatcherClient, session string) error {
	for {
		r, err := client.Heartbeat(ctx, &api.HeartbeatRequest{SessionID: session})
		if err != nil {
			return err
		}
		period, err := types.DurationFromProto(r.Period)
		if err != nil {
			return protocolError(fmt.Sprintf("the period of heartbeats is %v", r.Period))
		}
		select {
		case <-time.After(period):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// report sends what became of the tasks, one by one.
func (w *Worker) report(ctx context.Context, client api.DispatcherClient, session string, wake chan struct{}) error {
	for {
		select {
		case <-wake:
		case <-ctx.Done():
			return ctx.Err()
		}
		w.mu.Lock()
		reports := w.reports
		w.reports = nil
		w.mu.Unlock()
		for _, r := range reports {
			if _, err := client.UpdateTaskStatus(ctx, &api.UpdateTaskStatusRequest{
				SessionID: session, Updates: []*api.UpdateTaskStatusRequest_TaskStatusUpdate{r},
			}); err != nil {
				return err
			}
		}
	}
}
