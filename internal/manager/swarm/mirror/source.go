// Package mirror copies the objects of a Docker swarm into a store through SwarmKit's Watch service. The swarm does not depend on it.
package mirror

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/keepalive"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/host/durable"
	"holdfast/internal/manager/swarm/follow/member"
	"holdfast/internal/manager/swarm/follow/swarmdir"
	"holdfast/internal/wire/connection"
)

// Engine says where a Docker Engine on this machine has its files.
type Engine struct {
	DataRoot string `json:"dataRoot"`
	ExecRoot string `json:"execRoot"`
}

// engineFile is in the folder of a follower that uses the engine of its machine. Other followers have a certificate there.
const engineFile = "engine.json"

// Save makes a folder that of a follower which uses this engine.
func (e Engine) Save(dir string) error {
	data, err := json.Marshal(e)
	if err = errors.Join(err, os.MkdirAll(dir, 0o700)); err != nil {
		return err
	}
	return durable.WriteFile(filepath.Join(dir, engineFile), data)
}

// EngineOf returns the engine that the follower with a folder uses, or nil.
func EngineOf(dir string) (e *Engine, err error) {
	data, err := os.ReadFile(filepath.Join(dir, engineFile))
	if errors.Is(err, fs.ErrNotExist) {
		return e, nil
	} else if err == nil {
		err = json.Unmarshal(data, &e)
	}
	return e, err
}

// Source is the way to a swarm.
type Source struct {
	// Conn reaches a manager, and for changes the leader.
	Conn   grpc.ClientConnInterface
	Swarm  string // its ID; empty for an engine that does not run
	NodeID string // of the node that the swarm has for this source, if any
	// Leader returns the address of the swarm's leader, or "".
	Leader func(context.Context) string
	// Run keeps the source usable until ctx ends, and then closes it. It fails with member.ErrRemoved once the swarm does not accept it.
	Run func(context.Context) error

	disk string // the engine's data root; empty on another machine
}

// Open returns the source that a follower's folder describes.
func Open(dir string, logger *slog.Logger) (*Source, error) {
	if e, err := EngineOf(dir); err != nil {
		return nil, err
	} else if e != nil {
		return e.openWhileIn(dir)
	}
	o, err := member.Observe(dir, logger)
	if err != nil {
		return nil, err
	}
	return &Source{
		Conn: o.Control(), Swarm: o.Swarm(), NodeID: o.NodeID(), Leader: func(context.Context) string { return o.Leader() }, Run: o.Run,
	}, nil
}

// openWhileIn is Open for a source that ends when a follower's folder is removed, which is how it leaves.
func (e Engine) openWhileIn(dir string) (*Source, error) {
	s, err := e.Open()
	if err != nil {
		return nil, err
	}
	run := s.Run
	s.Run = func(outer context.Context) error {
		ctx, cancel := context.WithCancel(outer)
		for _, err := os.Stat(dir); err == nil && ctx.Err() == nil; _, err = os.Stat(dir) {
			time.Sleep(quiet)
		}
		cancel()
		if outer.Err() == nil {
			return errors.Join(member.ErrRemoved, run(ctx))
		}
		return run(ctx)
	}
	return s, nil
}

// Open returns the engine as a source. Only root can open its control socket, so no certificate is checked there.
func (e Engine) Open() (*Source, error) {
	never := grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: math.MaxInt64}) // SwarmKit ends connections that ping
	conn, err := connection.New("unix:"+e.socket(), ca.OfDocker(ca.FirstContact()), time.Second, never)
	if err != nil {
		return nil, err
	}
	s := &Source{Conn: conn, disk: e.DataRoot, Run: func(ctx context.Context) error {
		<-ctx.Done()
		return conn.Close()
	}}
	s.Swarm, _ = e.SwarmID() // a follower may start before the engine
	s.Leader = func(ctx context.Context) string {
		members, _ := Members(ctx, conn) // then none leads
		for _, n := range members {
			if n.ManagerStatus.Leader {
				return n.ManagerStatus.Addr
			}
		}
		return ""
	}
	return s, nil
}

// SwarmID returns the ID of the swarm that the engine is a manager of. That works while the swarm has no leader, too.
func (e Engine) SwarmID() (string, error) {
	chain, err := os.ReadFile(filepath.Join(e.DataRoot, "swarm", "certificates", "swarm-node.crt"))
	if err == nil {
		_, err = os.Stat(e.socket())
	}
	if err != nil {
		return "", errkind.New(errkind.Refused, "no swarm manager is running on this machine: %v", err).
			WithHint("run the command as root on a manager node, or pass a manager's address and token: HOST:2377 --token TOKEN")
	}
	c, err := ca.Describe(chain)
	return c.Owner.Cluster, err
}

func (e Engine) socket() string { return filepath.Join(e.ExecRoot, "swarm", "control.sock") }

// Cluster returns the swarm's cluster object, without its keys.
func (s *Source) Cluster(ctx context.Context) (*api.Cluster, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	r, err := api.NewControlClient(s.Conn).ListClusters(ctx, &api.ListClustersRequest{})
	if err != nil || len(r.Clusters) != 1 {
		return nil, errors.Join(errors.New("the swarm's cluster object cannot be read"), errkind.FromStatus(err))
	}
	return r.Clusters[0], nil
}

// Members returns the nodes of a swarm's Raft group, as one manager sees them.
func Members(ctx context.Context, conn grpc.ClientConnInterface) (members []*api.Node, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	r, err := api.NewControlClient(conn).ListNodes(ctx, &api.ListNodesRequest{})
	for _, n := range r.GetNodes() {
		if n.ManagerStatus != nil {
			members = append(members, n)
		}
	}
	return members, err
}

// readDisk returns the state in the engine's directory, and its index.
func (s *Source) readDisk(ctx context.Context) (uint64, *api.StoreSnapshot, error) {
	state, err := swarmdir.Read(s.disk, "")
	if errors.Is(err, swarmdir.ErrLocked) {
		var r *api.GetUnlockKeyResponse
		if r, err = api.NewCAClient(s.Conn).GetUnlockKey(ctx, &api.GetUnlockKeyRequest{}); err == nil {
			state, err = swarmdir.Read(s.disk, ca.FormatUnlockKey(r.UnlockKey))
		}
	}
	if err != nil {
		return 0, nil, fmt.Errorf("read the engine's directory: %w", err)
	}
	return state.Index, state.Store, nil
}
