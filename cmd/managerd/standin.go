package main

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
	"holdfast/manager"
)

// runStandIn runs a manager on the copy of a state until that is handed back, so that workers learn the engines' addresses. If it fails,
// it can be called again.
func runStandIn(ctx context.Context, c handback.Copy, accept []string, logger *slog.Logger) (done *holdfast.HandBackResponse, err error) {
	sockets, err := os.MkdirTemp("", "holdfast")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(sockets)) }()

	_, port, _ := net.SplitHostPort(c.Addr)
	ready := make(chan manager.Ready, 1)
	m, err := manager.Open(ctx, manager.Config{
		StateDir: c.Dir, Control: filepath.Join(sockets, "s"), Remote: ":" + port, Advertise: c.Addr, UnlockKey: c.UnlockKey, Logger: logger,
		Ready: func(r manager.Ready) { ready <- r },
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
			done, err = askToHandBack(ctx, r.Control, accept)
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
