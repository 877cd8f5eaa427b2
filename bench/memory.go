package main

import (
	"context"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// memory stores the same objects in each system, however long that takes: half of them one by one, and half in transactions. It reports
// the memory directly afterwards, and after a rest. It needs a cluster of its own.
func (b *bench) memory(ctx context.Context) error {
	const objects, clients, rest = 100_000, 256, 10 * time.Second
	cpu, _, err := usage(b.processes())
	if err != nil {
		return err
	}
	began := time.Now()
	if err := b.repeat(ctx, objects/2, clients, b.create); err != nil {
		return err
	}
	if err := b.repeat(ctx, objects/2/perTxn, transactionClients, b.transaction); err != nil {
		return err
	}
	m := measured{Clients: clients, Rate: objects / time.Since(began).Seconds()}
	for i, work := range []string{"100,000 stored", "10 s later"} {
		select {
		case <-time.After(time.Duration(i) * rest):
		case <-ctx.Done():
			return ctx.Err()
		}
		after, memory, err := usage(b.processes())
		if err != nil {
			return err
		}
		m.Work, m.CPU, m.Memory = work, (after-cpu).Seconds()/objects*100_000, float64(memory)/(1<<20)
		b.add(m)
	}
	return nil
}

// memoryAfterPuts replaces the same few accounts again and again, and reports the memory directly afterwards. Most of that is history. It
// needs a cluster of its own.
func (b *bench) memoryAfterPuts(ctx context.Context) error {
	const puts, clients = 150_000, 64
	if err := b.openBank(ctx); err != nil {
		return err
	}
	before, _, err := usage(b.processes())
	if err != nil {
		return err
	}

	began := time.Now()
	if err := b.repeat(ctx, puts, clients, b.put); err != nil {
		return err
	}
	rate := puts / time.Since(began).Seconds()

	after, memory, err := usage(b.processes())
	if err != nil {
		return err
	}
	cpu := (after - before).Seconds() / puts * 100_000
	b.add(measured{Work: "150,000 puts", Clients: clients, Rate: rate, CPU: cpu, Memory: float64(memory) / (1 << 20)})
	return nil
}

// repeat calls do a number of times in all, from many clients at once.
func (b *bench) repeat(ctx context.Context, times, clients int, do func(context.Context, client) error) error {
	var started atomic.Int64
	group, ctx := errgroup.WithContext(ctx)
	for i := range clients {
		group.Go(func() error {
			for started.Add(1) <= int64(times) {
				if err := do(ctx, b.clients[i%len(b.clients)]); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return group.Wait()
}
