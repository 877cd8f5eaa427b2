package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"
)

// A shared machine changes its speed from one minute to the next. So each system keeps its cluster for a whole work, and the systems take
// short turns. The processes of the others are stopped meanwhile: what a cluster does in the background then falls into its own next turn.

// work is a group of steps that share one cluster of each system.
type work struct {
	name  string
	steps func(o options) []step
	// anew gives each round a new cluster, for a work that cannot be repeated on the same one. It then has at most fewRounds.
	anew bool
	// usesDefaults leaves each system its own settings for the garbage collector, so that the figures are those that users get.
	usesDefaults bool
	// needsControllers leaves out the systems that do not name the work.
	needsControllers bool
}

const fewRounds = 3

// step is what a system does in one turn. It adds one or more rows to the results.
type step func(b *bench, ctx context.Context) error

// contender makes the clusters of one system.
type contender struct {
	cluster func() system
	works   []string // nil means all
}

// measure does a work with those systems that can do it. dir is for the files of their clusters.
func (r *results) measure(ctx context.Context, w work, all []contender, dir string, o options) error {
	all = slices.DeleteFunc(slices.Clone(all), func(c contender) bool {
		return (c.works != nil || w.needsControllers) && !slices.Contains(c.works, w.name)
	})
	if w.usesDefaults {
		o.gogc = ""
	}
	if !w.anew {
		return r.withClusters(ctx, all, dir, o, func(benches []*bench) error { return takeTurns(ctx, benches, w.steps(o), o) })
	}
	for round := range min(o.rounds, fewRounds) {
		for _, c := range inTurn(all, round) {
			err := r.withClusters(ctx, []contender{c}, dir, o, func(alone []*bench) error { return alone[0].turn(ctx, w.steps(o)...) })
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// inTurn returns the order of a round, which is the reverse of that of the round before.
func inTurn[T any](all []T, round int) []T {
	all = slices.Clone(all)
	if round%2 == 1 {
		slices.Reverse(all)
	}
	return all
}

// takeTurns measures one step after another. Each begins with a short round that is not counted, in which caches fill.
func takeTurns(ctx context.Context, benches []*bench, steps []step, o options) error {
	for _, s := range steps {
		for round := range o.rounds + 1 {
			for _, b := range inTurn(benches, round) {
				b.warmsUp, b.time = round == 0, o.time
				if b.warmsUp {
					b.time /= 2
				}
				if err := b.turn(ctx, s); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// withClusters starts a cluster of each system, and calls use while all of them are stopped.
func (r *results) withClusters(ctx context.Context, all []contender, parent string, o options, use func([]*bench) error) (err error) {
	dir, err := os.MkdirTemp(parent, "")
	if err != nil {
		return err
	}
	var benches []*bench
	defer func() {
		for _, b := range benches {
			b.disconnect()
			err = errors.Join(err, b.stop())
		}
		err = errors.Join(err, os.RemoveAll(dir))
	}()
	for i, c := range all {
		b := &bench{system: c.cluster(), options: o, results: r}
		benches = append(benches, b)
		if err := b.start(ctx, fmt.Sprint(dir, "/", i), o.gogc); err != nil {
			return fmt.Errorf("%s: %w", b.name(), err)
		}
		if err := errors.Join(b.connect(), b.signal(syscall.SIGSTOP)); err != nil {
			return fmt.Errorf("%s: %w", b.name(), err)
		}
	}
	return use(benches)
}

// turn lets the cluster run for some steps.
func (b *bench) turn(ctx context.Context, steps ...step) error {
	if err := b.signal(syscall.SIGCONT); err != nil {
		return err
	}
	time.Sleep(20 * time.Millisecond) // for the timers that have become due
	for _, s := range steps {
		if err := s(b, ctx); err != nil {
			return fmt.Errorf("%s: %w", b.name(), err)
		}
	}
	return b.signal(syscall.SIGSTOP)
}

// signal sends a signal to the members that have not been killed.
func (b *bench) signal(s syscall.Signal) error {
	for _, p := range b.processes() {
		if err := p.Process.Signal(s); err != nil && !errors.Is(err, os.ErrProcessDone) {
			return err
		}
	}
	return nil
}
