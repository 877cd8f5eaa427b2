package manager

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"holdfast/errkind"
	"holdfast/internal/host/settings"
	"holdfast/internal/manager/server/socket"
)

// Running is a manager that runs inside this program. Its Ready says where it serves.
type Running struct {
	Ready

	cancel context.CancelFunc
	ready  chan struct{}
	done   chan struct{}
	err    error // may be read once done is closed
}

// Start runs a manager inside this program, and returns once it serves. Only cfg.StateDir is required. An empty
// folder becomes a new cluster of one manager, unless cfg.Join names a member of a cluster to join, or cfg.NoNewCluster is set.
//
// Start is Launch followed by WaitReady, so it waits for a quorum. To start several members of a cluster one after another, use Launch.
//
// A cluster that Start creates has no controllers, unlike one from managerd init: services get no tasks unless the program creates
// them. For controllers, set Spec.Controllers of the cluster, in a call of Init before Start or in a later update.
//
// ctx only limits the start: the manager runs until Stop is called.
func Start(ctx context.Context, cfg Config) (*Running, error) {
	r, err := Launch(ctx, cfg)
	if err != nil {
		return nil, err
	}
	if err := r.WaitReady(ctx); err != nil {
		if failure := r.Stop(); failure != nil && !errors.Is(err, failure) {
			return nil, errors.Join(err, failure)
		}
		return nil, err
	}
	return r, nil
}

// Launch is like Start, but returns as soon as the manager listens and has loaded its state. It does not wait for a quorum, unless the
// manager has yet to join its cluster. A manager whose state is locked also waits to be unlocked.
//
// cfg.Control defaults to control.sock in the state directory, and cfg.Remote to 127.0.0.1:0. If the port is 0, the manager chooses a free
// port at its first start, and uses the same port at later starts, because the other members look for it there.
func Launch(ctx context.Context, cfg Config) (*Running, error) {
	r := &Running{ready: make(chan struct{}), done: make(chan struct{})}
	callback := cfg.Ready
	cfg.Ready = func(at Ready) {
		if callback != nil {
			callback(at)
		}
		close(r.ready)
	}
	m, err := openEmbedded(ctx, cfg)
	if err != nil {
		return nil, namingFields(err)
	}
	running, cancel := context.WithCancel(context.WithoutCancel(ctx))
	r.Ready, r.cancel = m.whereServes(), cancel
	go func() {
		defer close(r.done)
		defer cancel()
		r.err = namingFields(m.Run(running))
	}()
	return r, nil
}

// openEmbedded applies the defaults of an embedded manager, founds a cluster if the configuration allows that, and opens the manager.
func openEmbedded(ctx context.Context, cfg Config) (*Manager, error) {
	usesDefaultSocket := cfg.Control == ""
	cfg.embedded = true
	cfg.Control = cmp.Or(cfg.Control, settings.DevSocket(cfg.StateDir))
	cfg.Remote = cmp.Or(cfg.Remote, "127.0.0.1:0")
	if err := cfg.check(); err != nil {
		return nil, err
	}
	switch err := socket.CheckPath(cfg.Control); {
	case err != nil && usesDefaultSocket:
		return nil, errkind.Field("Config.StateDir", "cannot hold the control socket, so set Config.Control to a shorter path: %v", err)
	case err != nil:
		return nil, errkind.Field("Config.Control", "%v", err)
	}
	if mayFound := cfg.Join == "" && !cfg.NoNewCluster; mayFound {
		addr := cmp.Or(cfg.Advertise, cfg.Remote)
		if _, err := Init(cfg.StateDir, addr, cfg.Hostname); err != nil && !errkind.Is(err, errkind.Exists) {
			return nil, err
		}
	}
	return Open(ctx, cfg)
}

// WaitReady waits until there is a leader, and this manager has caught up with it. It fails if the manager has stopped, or if ctx ends
// first. In the second case, the manager keeps running.
func (r *Running) WaitReady(ctx context.Context) error {
	select {
	case <-r.ready:
	case <-r.done:
	case <-ctx.Done():
	}
	switch {
	case isClosed(r.done) && r.err != nil:
		return r.err
	case isClosed(r.done):
		return errkind.New(errkind.Refused, "the manager was stopped")
	case isClosed(r.ready):
		return nil
	}
	kind := errkind.Canceled
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		kind = errkind.DeadlineReached
	}
	return &errkind.Error{
		Kind: kind, Err: ctx.Err(),
		Msg:  fmt.Sprintf("the manager at %s was still waiting for a quorum, or catching up with it: %v", r.Remote, ctx.Err()),
		Hint: "start a majority of the members; to start them one after another, use manager.Launch",
	}
}

// Done returns a channel that is closed when the manager has stopped, whether it has failed or Stop was called. By then, the manager has
// released its state directory and its ports.
func (r *Running) Done() <-chan struct{} { return r.done }

// Err returns why the manager has failed, such as raft.ErrRemoved or a fault of the disk. It returns nil while the manager runs, and after
// a clean Stop.
func (r *Running) Err() error {
	if !isClosed(r.done) {
		return nil
	}
	return r.err
}

// Stop hands leadership over, lets the calls in progress finish, and returns once the manager has stopped. If the
// manager had failed before, Stop returns its error.
func (r *Running) Stop() error {
	r.cancel()
	<-r.done
	return r.err
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
