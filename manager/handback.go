package manager

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"

	"golang.org/x/sync/errgroup"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/internal/manager/swarm/handback"
)

// HandBackOptions say which state is handed back.
type HandBackOptions = handback.Offline

// HandBack gives the state of a stopped manager, or of a backup, to the manager engines. A manager runs on a copy for that long, so that
// workers learn the engines' addresses. Nothing happens before agree has accepted the plan. If HandBack fails, it can be called again,
// or undone with HandBackOptions.Abort.
func HandBack(
	ctx context.Context, o HandBackOptions, logger *slog.Logger, agree func(*holdfast.HandBackResponse) error,
) (done *holdfast.HandBackResponse, err error) {
	c, err := o.Plan(ctx)
	if err == nil {
		err = agree(c.Plan)
	}
	if err == nil {
		err = c.Begin()
	}
	if err != nil {
		return nil, err
	}
	sockets, err := os.MkdirTemp("", "holdfast")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(sockets)) }()
	_, port, _ := net.SplitHostPort(c.Addr)
	ready := make(chan Ready, 1)
	m, err := Open(ctx, Config{
		StateDir: c.Dir, Control: filepath.Join(sockets, "s"), Remote: ":" + port, Advertise: c.Addr, UnlockKey: c.UnlockKey, Logger: logger,
		Ready: func(r Ready) { ready <- r }, handsBack: true,
	})
	if err != nil {
		return nil, err
	}
	group, ctx := errgroup.WithContext(ctx)
	running, stop := context.WithCancel(ctx)
	group.Go(func() error { return m.Run(running) })
	group.Go(func() (err error) {
		defer stop()
		select {
		case r := <-ready:
			done, err = askToHandBack(ctx, r.Control, o.Accept)
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	})
	if err := group.Wait(); err != nil {
		return nil, err
	}
	return done, os.RemoveAll(c.Dir)
}

func askToHandBack(ctx context.Context, socket string, accept []string) (*holdfast.HandBackResponse, error) {
	c, err := client.New(client.Options{Endpoints: []string{"unix://" + socket}})
	if err != nil {
		return nil, err
	}
	r, err := c.Migration().HandBack(ctx, &holdfast.HandBackRequest{Accept: accept})
	return r, errors.Join(err, c.Close())
}
