package manager

import (
	"cmp"
	"context"
	"errors"
	"sync"

	"holdfast/errkind"
	"holdfast/internal/devdir"
)

// Running is a manager that runs inside this program. Its Ready says where it serves.
type Running struct {
	Ready
	stop func() error
}

// Start runs a manager inside this program, and returns once it serves. Only cfg.StateDir is required. An empty
// folder becomes a new cluster of one manager, unless cfg.Join names a member of a cluster to join. If a lost state
// folder must not be mistaken for a new cluster, use Init once, and then Open and Run.
//
// A cluster that Start creates has no controllers, unlike one from managerd init: services get no tasks unless the program creates
// them. For controllers, set Spec.Controllers of the cluster, in a call of Init before Start or in a later update.
//
// ctx only limits the start: the manager runs until Stop is called.
func Start(ctx context.Context, cfg Config) (*Running, error) {
	cfg.Control = cmp.Or(cfg.Control, devdir.Socket(cfg.StateDir))
	cfg.Remote = cmp.Or(cfg.Remote, "127.0.0.1:0")
	if err := cfg.check(); err != nil {
		return nil, err
	}
	if cfg.Join == "" {
		addr := cmp.Or(cfg.Advertise, cfg.Remote)
		if _, err := Init(cfg.StateDir, addr, cfg.Hostname); err != nil && !errkind.Is(err, errkind.Exists) {
			return nil, err
		}
	}
	ready := make(chan Ready, 1)
	callback := cfg.Ready
	cfg.Ready = func(r Ready) {
		callback(r)
		ready <- r
	}
	m, err := Open(ctx, cfg)
	if err != nil {
		return nil, err
	}
	running, cancel := context.WithCancel(context.WithoutCancel(ctx))
	ended := make(chan error, 1)
	go func() { ended <- m.Run(running) }()
	stop := sync.OnceValue(func() error {
		cancel()
		return <-ended
	})
	select {
	case r := <-ready:
		return &Running{Ready: r, stop: stop}, nil
	case err := <-ended:
		cancel()
		return nil, err
	case <-ctx.Done():
		return nil, errors.Join(ctx.Err(), stop())
	}
}

// Stop hands leadership over, lets the calls in progress finish, and returns once the manager has stopped. If the
// manager had failed before, Stop returns its error.
func (r *Running) Stop() error { return r.stop() }
