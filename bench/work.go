package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
)

const (
	connections = 8
	perTxn      = 100
	listed      = 10_000
	watchers    = 1000

	transactionClients = 16

	// quotaBytes replaces the default quota of each system, which a fast machine fills within the rounds of one work.
	quotaBytes = 8 << 30
)

// measured is the result of one work in one round.
type measured struct {
	System  string  `json:"system"`
	Work    string  `json:"work"`
	Clients int     `json:"clients"`
	Rate    float64 `json:"perSecond"`
	P50     float64 `json:"p50ms"`
	P99     float64 `json:"p99ms"`
	Max     float64 `json:"maxms"`
	CPU     float64 `json:"cpuSecondsPer100k"` // of the servers
	Memory  float64 `json:"memoryMiB"`         // of one member, on average; with Strain, the highest peak of any

	Strain *strained `json:"strain,omitempty"`
}

type results []measured

// bench is one system under load.
type bench struct {
	system
	options
	clients []client
	results *results
	keys    []string // of the listed objects
	created atomic.Int64
	bank    bank // nil until a typed work needs it
	warmsUp bool // the turn is not counted

	gateway gateway // nil until a work over HTTP needs it
}

// works returns all works, in the order in which they are measured.
func works() []work {
	just := func(steps ...step) func(options) []step { return func(options) []step { return steps } }
	return []work{
		{name: "create", steps: func(o options) []step { return forEach(o.clients, (*bench).creates) }},
		{name: "services", steps: just(forEach([]int{1, 64}, (*bench).services)...), anew: true, needsControllers: true},
		{name: "unchecked", steps: just((*bench).uncheckedCreates)},
		{name: "together", steps: func(o options) []step { return forEach(o.clients, (*bench).together) }},
		{name: "transaction", steps: just((*bench).transactions)},
		{name: "get", steps: just((*bench).gets)},
		{name: "list", steps: just((*bench).lists, (*bench).listsAsBytes)},
		{name: "watch", steps: just((*bench).watches)},
		{name: "full", steps: just((*bench).full), anew: true},
		{name: "restart", steps: just((*bench).restarts)},
		{name: "typed", steps: func(o options) []step { return forEach(o.clients, (*bench).typedCreates) }, usesDefaults: true},
		{name: "put", steps: just(forEach([]int{1, 64}, (*bench).typedPuts)...), usesDefaults: true},
		{name: "typed-get", steps: just((*bench).typedGets), usesDefaults: true},
		{name: "transfer", steps: just(forEach([]int{1, 64}, (*bench).transfers)...), usesDefaults: true},
		{name: "transfer-many", steps: just(forEach([]int{1, 64}, (*bench).transfersWithGetMany)...), usesDefaults: true},
		{name: "long", steps: just((*bench).longTransfers), usesDefaults: true, anew: true},
		{name: "one-version", steps: just((*bench).transfersWithOneVersion), usesDefaults: true, anew: true},
		{name: "resources", steps: just((*bench).resourceTransactions)},
		{name: "bystanders", steps: just((*bench).besidePrefixes, (*bench).besideLabels), usesDefaults: true},
		{name: "lock", steps: func(options) []step { return forEach([]int{2, 100}, (*bench).handOvers) }},
		{name: "http", steps: func(options) []step {
			return append(forEach([]int{1, 64}, (*bench).httpPuts), forEach([]int{1, 64}, (*bench).httpGets)...)
		}},
		{name: "memory", steps: just((*bench).memory), usesDefaults: true, anew: true},
		{name: "history", steps: just((*bench).memoryAfterPuts), usesDefaults: true, anew: true},
		{name: "strain", steps: just((*bench).strain), anew: true},
	}
}

// forEach returns a step for each number of clients.
func forEach(clients []int, run func(b *bench, ctx context.Context, clients int) error) (steps []step) {
	for _, n := range clients {
		steps = append(steps, func(b *bench, ctx context.Context) error { return run(b, ctx, n) })
	}
	return steps
}

func (b *bench) connect() error {
	for range connections {
		c, err := b.system.connect()
		if err != nil {
			return err
		}
		b.clients = append(b.clients, c)
	}
	return nil
}

func (b *bench) disconnect() {
	for _, c := range b.clients {
		c.close() //nolint:errcheck // the system is stopped next
	}
	b.clients = nil
}

// load calls do from many clients at once until the time is over. Each call handles weight objects.
func (b *bench) load(ctx context.Context, work string, clients, weight int, do func(context.Context, client) error) error {
	cpu, _, err := usage(b.processes())
	if err != nil {
		return err
	}
	times := make([][]time.Duration, clients)
	var group errgroup.Group
	profiled := b.profile(ctx, work, clients)
	begin := time.Now()
	for i := range clients {
		group.Go(func() error {
			for time.Since(begin) < b.time {
				at := time.Now()
				if err := do(ctx, b.clients[i%len(b.clients)]); err != nil {
					return err
				}
				times[i] = append(times[i], time.Since(at))
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	took := time.Since(begin)
	after, memory, err := usage(b.processes())
	if err != nil {
		return err
	}
	all := slices.Concat(times...)
	slices.Sort(all)
	n := float64(len(all) * weight)
	b.add(measured{
		Work: work, Clients: clients, Rate: n / took.Seconds(), P50: ms(all[len(all)/2]), P99: ms(all[len(all)*99/100]), Max: ms(all[len(all)-1]),
		CPU: (after - cpu).Seconds() / n * 100_000, Memory: float64(memory) / (1 << 20),
	})
	return profiled()
}

func ms(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

func (b *bench) add(m measured) {
	if b.warmsUp {
		return
	}
	m.System = b.name()
	*b.results = append(*b.results, m)
	fmt.Printf("%-11s %-14s %5d clients %10.0f/s  p50 %8.2f ms  p99 %8.2f ms  max %7.1f ms  %6.1f CPU-s per 100,000  %6.0f MiB\n",
		m.System, m.Work, m.Clients, m.Rate, m.P50, m.P99, m.Max, m.CPU, m.Memory)
}

func (b *bench) fresh() string { return fmt.Sprintf("new-%09d", b.created.Add(1)) }

func (b *bench) creates(ctx context.Context, clients int) error {
	return b.load(ctx, "create", clients, 1, b.create)
}

func (b *bench) create(ctx context.Context, c client) error {
	_, err := c.create(ctx, b.fresh())
	return err
}

// uncheckedCreates compares Holdfast's creates, which are always checked, with plain writes of new keys.
func (b *bench) uncheckedCreates(ctx context.Context) error {
	const clients = 256
	return b.load(ctx, "unchecked create", clients, 1, func(ctx context.Context, c client) error { return c.put(ctx, b.fresh()) })
}

// together makes all creates through one client, as the goroutines of one program do.
func (b *bench) together(ctx context.Context, clients int) error {
	return b.load(ctx, "together", clients, 1, func(ctx context.Context, _ client) error { return b.create(ctx, b.clients[0]) })
}

func (b *bench) transactions(ctx context.Context) error {
	return b.load(ctx, "transaction", transactionClients, perTxn, b.transaction)
}

func (b *bench) transaction(ctx context.Context, c client) error {
	names := make([]string, perTxn)
	for i := range names {
		names[i] = b.fresh()
	}
	_, err := c.createAll(ctx, names)
	return err
}

// fill creates the objects that are read, unless that is done.
func (b *bench) fill(ctx context.Context) error {
	if len(b.keys) > 0 {
		return nil
	}
	b.keys = make([]string, b.objects)
	var next atomic.Int64
	var group errgroup.Group
	const writers = 16
	for i := range writers {
		group.Go(func() error {
			for {
				from := int(next.Add(perTxn)) - perTxn
				if from >= len(b.keys) {
					return nil
				}
				names := make([]string, min(perTxn, len(b.keys)-from))
				for n := range names {
					prefix := "old"
					if from+n < listed {
						prefix = "list"
					}
					names[n] = fmt.Sprintf("%s-%09d", prefix, from+n)
				}
				var keys []string
				for try := 0; ; try++ { // so much at once can cost a leader its office
					var err error
					if keys, err = b.clients[i%len(b.clients)].createAll(ctx, names); err == nil {
						break
					}
					if try == 100 || ctx.Err() != nil {
						return err
					}
					time.Sleep(100 * time.Millisecond)
				}
				copy(b.keys[from:], keys)
			}
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return b.settle(ctx)
}

// settle waits until the members have nothing left to do from earlier works, such as a snapshot, so that reads are measured alone.
func (b *bench) settle(ctx context.Context) error {
	const enough, most = 100 * time.Millisecond, 30 // processor time in a second, and seconds
	for range most {
		before, _, err := usage(b.processes())
		if err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Second):
		}
		after, _, err := usage(b.processes())
		if err != nil || after-before < enough {
			return err
		}
	}
	return nil
}

func (b *bench) gets(ctx context.Context) error {
	if err := b.fill(ctx); err != nil {
		return err
	}
	const clients = 64
	return b.load(ctx, "get", clients, 1, func(ctx context.Context, c client) error {
		return c.get(ctx, b.keys[rand.IntN(len(b.keys))]) //nolint:gosec // any key will do
	})
}

func (b *bench) lists(ctx context.Context) error {
	if err := b.fill(ctx); err != nil {
		return err
	}
	return b.load(ctx, "list", 1, listed, func(ctx context.Context, c client) error { return c.list(ctx, "list-", listed) })
}

// listsAsBytes follows lists, which has created the objects.
func (b *bench) listsAsBytes(ctx context.Context) error {
	return b.load(ctx, "list as bytes", 1, listed, func(ctx context.Context, c client) error { return c.listBytes(ctx, "list-", listed) })
}

// watches counts the events of many watchers that match the same objects, while one client writes them.
func (b *bench) watches(ctx context.Context) error {
	const streams = 10
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var events atomic.Int64
	for i := range streams {
		if err := b.clients[i%len(b.clients)].watch(ctx, "seen-", watchers/streams, func(n int) { events.Add(int64(n)) }); err != nil {
			return err
		}
	}
	writer, err := b.system.connect()
	if err != nil {
		return err
	}
	defer writer.close() //nolint:errcheck // as in disconnect
	cpu, _, err := usage(b.processes())
	if err != nil {
		return err
	}
	begin, writes := time.Now(), 0
	for ; time.Since(begin) < b.time; writes++ {
		if _, err := writer.create(ctx, fmt.Sprintf("seen-%09d", b.created.Add(1))); err != nil {
			return err
		}
	}
	wrote := time.Since(begin)
	for range 1000 { // until all events have arrived
		if events.Load() >= int64(writes*watchers) {
			break
		}
		time.Sleep(10 * time.Millisecond)
	}
	took, n := time.Since(begin), float64(events.Load())
	after, memory, err := usage(b.processes())
	if err != nil {
		return err
	}
	if int(n) < writes*watchers {
		fmt.Printf("%s: %d of %d events arrived\n", b.name(), int(n), writes*watchers)
	}
	b.add(measured{Work: "events", Clients: watchers, Rate: n / took.Seconds(), CPU: (after - cpu).Seconds() / n * 100_000, Memory: float64(memory) / (1 << 20)})
	b.add(measured{Work: "their writer", Clients: 1, Rate: float64(writes) / wrote.Seconds(), P50: ms(wrote) / float64(writes)})
	return nil
}

// full creates objects in a store that has many. The single writer is at it for long enough that the members take snapshots: its
// longest call shows how long they hold it up. What the disk itself has a share in that is measured at the same time.
func (b *bench) full(ctx context.Context) error {
	if err := b.fill(ctx); err != nil {
		return err
	}
	const clients = 256
	if err := b.load(ctx, "create, full", clients, 1, b.create); err != nil {
		return err
	}
	usual := b.time
	defer func() { b.time = usual }()
	b.time *= 10
	disk := make(chan error, 1)
	var times []time.Duration
	go func() {
		var err error
		times, err = syncs(b.time)
		disk <- err
	}()
	if err := errors.Join(b.load(ctx, "writer, full", 1, 1, b.create), <-disk); err != nil {
		return err
	}
	b.add(measured{Work: "the disk then", Clients: 1, Rate: float64(len(times)) / b.time.Seconds(), P50: ms(times[len(times)/2]), P99: ms(times[len(times)*99/100]), Max: ms(times[len(times)-1])})
	return nil
}

// syncs appends to a file, syncs it each time, and returns how long that took, shortest first.
func syncs(length time.Duration) (times []time.Duration, err error) {
	f, err := os.CreateTemp("", "hfdisk")
	if err != nil {
		return nil, err
	}
	defer os.Remove(f.Name()) //nolint:errcheck // a temporary file
	defer f.Close()           //nolint:errcheck // its content does not matter
	for begin := time.Now(); time.Since(begin) < length; {
		at := time.Now()
		if _, err := f.WriteString(filler); err != nil {
			return nil, err
		}
		if err := unix.Fdatasync(int(f.Fd())); err != nil {
			return nil, err
		}
		times = append(times, time.Since(at))
		time.Sleep(time.Millisecond) // to leave the disk to the members
	}
	slices.Sort(times)
	return times, nil
}

// restarts kills all members, and measures the time until a client can read.
func (b *bench) restarts(ctx context.Context) error {
	if err := b.fill(ctx); err != nil {
		return err
	}
	_, memory, err := usage(b.processes())
	if err != nil {
		return err
	}
	b.disconnect()
	begin := time.Now()
	if err := b.restart(ctx); err != nil {
		return err
	}
	took := time.Since(begin)
	b.add(measured{Work: "restart", Clients: 0, Rate: 1 / took.Seconds(), P50: ms(took), Memory: float64(memory) / (1 << 20)})
	return b.connect()
}
