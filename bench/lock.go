package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/client/v3/concurrency"

	"holdfast/client/typed"
)

const lockTTL = 60 * time.Second

// locker is a client of a system that has a fair lock.
type locker interface {
	// contender returns a function that waits for the lock and releases it, and one that ends the contender.
	contender(ctx context.Context) (pass func(context.Context) error, end func() error, err error)
}

// handOvers lets some waiters pass one lock on as fast as they can.
func (b *bench) handOvers(ctx context.Context, waiters int) (err error) {
	idle := make(chan func(context.Context) error, waiters)
	for i := range waiters {
		system, ok := b.clients[i%len(b.clients)].(locker)
		if !ok {
			return fmt.Errorf("%s has no lock", b.name())
		}
		pass, end, errContender := system.contender(ctx)
		if errContender != nil {
			return errContender
		}
		defer func() { err = errors.Join(err, end()) }()
		idle <- pass
	}
	return b.load(ctx, "lock hand-over", waiters, 1, func(ctx context.Context, _ client) error {
		pass := <-idle
		defer func() { idle <- pass }()
		return pass(ctx)
	})
}

func (c managerClient) contender(ctx context.Context) (pass func(context.Context) error, end func() error, err error) {
	m, err := typed.NewMutex(ctx, c.own, "door", lockTTL)
	return func(ctx context.Context) error {
		held, err := m.Lock(ctx)
		if err != nil {
			return err
		}
		return held.Close()
	}, func() error { return nil }, err
}

// contender has a session of its own, as etcd's mutex requires. It keeps that for all its turns.
func (c etcdClient) contender(context.Context) (pass func(context.Context) error, end func() error, err error) {
	s, err := concurrency.NewSession(c.Client, concurrency.WithTTL(int(lockTTL.Seconds())))
	if err != nil {
		return nil, nil, err
	}
	m := concurrency.NewMutex(s, "door")
	return func(ctx context.Context) error {
		if err := m.Lock(ctx); err != nil {
			return err
		}
		return m.Unlock(ctx)
	}, s.Close, nil
}
