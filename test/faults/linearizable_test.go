package faults

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"holdfast/client"
	"holdfast/client/typed"
	"holdfast/errkind"
	"holdfast/test/testcluster"
)

// itemHistory is what clients have done with a few items of a table.
type itemHistory struct {
	t       *testing.T
	began   time.Time
	values  atomic.Int64
	written atomic.Int64 // writes with a known outcome

	stop  atomic.Bool
	users sync.WaitGroup

	mu  sync.Mutex
	ops [6][]porcupine.Operation // for each item
}

func newItemHistory(t *testing.T) *itemHistory {
	h := &itemHistory{t: t, began: time.Now()}
	t.Cleanup(h.end)
	return h
}

func (h *itemHistory) now() int64 { return int64(time.Since(h.began)) }

func (h *itemHistory) add(item int, step itemStep, from int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	op := porcupine.Operation{Input: step, Call: from, Return: h.now()}
	if step.isUnknown {
		op.Return = math.MaxInt64
	}
	h.ops[item] = append(h.ops[item], op)
}

// addToAll records something that concerns all items.
func (h *itemHistory) addToAll(does string, do func()) {
	from := h.now()
	do()
	for item := range h.ops {
		h.add(item, itemStep{does: does}, from)
	}
}

// tableCall is a way to call a table.
type tableCall int

const (
	callsPut tableCall = iota
	callsUpdate
	callsIdleUpdate
	callsFailingUpdate
	callsAtomically
	callsDelete
	callsGet
	callsGetMany
	callsUpdateAfterGetMany
)

// operate makes one call of a table. Whatever a run of its function is shown counts as a read, even if that run has no effect.
func (h *itemHistory) operate(
	ctx context.Context, c *client.Client, table *typed.Table[int], call tableCall, item int,
) (step itemStep, err error) {
	errGivenUp, fresh := errors.New("the function has failed"), int(h.values.Add(1))+1
	name, from := fmt.Sprint("r", item), h.now()
	update := func(ctx context.Context, fn func(*int) error) error {
		return table.Update(ctx, name, func(i *typed.Item[int]) error {
			step.seen = i.Value
			h.add(item, itemStep{does: "read", seen: i.Value}, from)
			return fn(&i.Value)
		})
	}
	getMany := func(ctx context.Context) (int, error) {
		other := rand.N(len(h.ops))
		otherName := fmt.Sprint("r", other)
		found, err := table.GetMany(ctx, otherName, name)
		if err == nil {
			h.add(other, itemStep{does: "read", seen: found[otherName].Value}, from)
		}
		return found[name].Value, err
	}

	step.does = "read"
	switch call {
	case callsPut:
		step = itemStep{does: "put", value: []int{1, fresh}[rand.N(2)]} // a 1 often changes nothing
		err = table.Put(ctx, typed.Item[int]{Name: name, Value: step.value})
	case callsUpdate:
		step = itemStep{does: "swap", value: fresh}
		err = update(ctx, func(value *int) error { *value = fresh; return nil })
	case callsIdleUpdate:
		err = update(ctx, func(*int) error { return nil })
	case callsFailingUpdate:
		err = update(ctx, func(*int) error { return errGivenUp })
	case callsAtomically:
		step = itemStep{does: "swap", value: fresh}
		err = typed.Atomically(ctx, c, func(ctx context.Context) error {
			return update(ctx, func(value *int) error { *value = fresh; return nil })
		})
	case callsDelete:
		step.does = "delete"
		err = table.Delete(ctx, name)
	case callsGet:
		var found typed.Item[int]
		found, err = table.Get(ctx, name)
		step.seen = found.Value
	case callsGetMany:
		step.seen, err = getMany(ctx)
	case callsUpdateAfterGetMany:
		step = itemStep{does: "swap", value: fresh}
		err = typed.Atomically(ctx, c, func(ctx context.Context) error {
			if _, err := getMany(ctx); err != nil {
				return err
			}
			return update(ctx, func(value *int) error { *value = fresh; return nil })
		})
	}

	if errkind.Is(err, errkind.NotFound) {
		return itemStep{does: "read"}, nil
	}
	if errors.Is(err, errGivenUp) {
		return step, nil
	}
	return step, err
}

// use starts goroutines that share a client, so that their gets and writes share calls. They make the given calls, or else all.
func (h *itemHistory) use(c *client.Client, goroutines int, calls ...tableCall) {
	if len(calls) == 0 {
		calls = []tableCall{
			callsPut, callsUpdate, callsIdleUpdate, callsFailingUpdate, callsAtomically, callsDelete, callsGet,
			callsGetMany, callsUpdateAfterGetMany,
		}
	}
	table := openTable[int](h.t, c, "register")
	for range goroutines {
		h.users.Go(func() {
			for !h.stop.Load() {
				item, from := rand.N(len(h.ops)), h.now()
				ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
				step, err := h.operate(ctx, c, table, calls[rand.N(len(calls))], item)
				cancel()

				switch kind := errkind.Of(err); {
				case err == nil:
					if step.does != "read" {
						h.written.Add(1)
					}
					h.add(item, step, from)
				case kind == errkind.UnknownOutcome && step.does != "read":
					step.isUnknown = true
					h.add(item, step, from)
				case kind != errkind.UnknownOutcome && kind != errkind.NoLeader && kind != errkind.DeadlineReached:
					h.t.Error(err)
					return
				}
			}
		})
	}
}

// progress waits until some more writes are done. Reads do not count, since wrong ones could go on without a quorum.
func (h *itemHistory) progress() {
	goal := h.written.Load() + 150
	testcluster.Wait(h.t, "writes", func(context.Context) error {
		if n := h.written.Load(); n < goal {
			return fmt.Errorf("%d of %d", n, goal)
		}
		return nil
	})
}

func (h *itemHistory) end() {
	h.stop.Store(true)
	h.users.Wait()
}

func (h *itemHistory) check() {
	h.progress()
	h.end()
	for item, ops := range h.ops {
		if got := porcupine.CheckOperationsTimeout(itemModel(), withoutImpliedReads(ops), time.Minute); got != porcupine.Ok {
			h.t.Errorf("the %d operations on item %d are %s", len(ops), item, got)
		}
	}
}

// Each manager has a client that knows no other, and so stays with it when it is cut off and its state gets old.
func TestTablesAreLinearizableUnderPartitions(t *testing.T) {
	t.Parallel()
	c, h := testcluster.NewNetwork(t, 3), newItemHistory(t)
	for _, m := range c.Members {
		h.use(c.Client(m), 1)
		h.use(c.Client(m), 1, callsIdleUpdate, callsFailingUpdate) // no write holds this one up
	}
	moving := c.Client(append(c.Followers(), c.Leader())...)
	h.use(moving, 7)
	h.use(moving, 7, callsGet, callsGetMany)

	follower := func() *testcluster.Member { return c.Followers()[0] }
	for _, choose := range []func() *testcluster.Member{follower, c.Leader} {
		h.progress()
		m := choose()
		m.Connect(false)
		h.progress()
		m.Connect(true)
	}
	h.check()
}

// The clients have certificates with a scope, and begin at followers.
func TestTablesAreLinearizableThroughARestore(t *testing.T) {
	t.Parallel()
	c, h := testcluster.New(t, 3), newItemHistory(t)
	file := filepath.Join(t.TempDir(), "worker.pem")
	must(t, c, "cluster", "client-cert", "--file", file, "--write-kind", "register/r", "worker")
	for i, goroutines := range []int{6, 1} {
		followers := c.Followers()
		conn, err := client.New(client.Options{
			Endpoints: []string{followers[i].Remote, followers[1-i].Remote, c.Leader().Remote}, CertificateFile: file,
		})
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close() //nolint:errcheck // the test has ended
		defer h.end()
		h.use(conn, goroutines)
		h.use(conn, goroutines, callsGet, callsIdleUpdate, callsFailingUpdate)
	}

	h.progress()
	frozen := c.Followers()[0] // it forwards the calls that it has got when they have long been retried
	frozen.Pause()
	h.progress()
	frozen.Resume()

	var restore []string
	h.addToAll("backup", func() { restore = restoreOn(t, c, c.Members[0]) })
	h.progress()
	h.addToAll("restore", func() {
		for _, m := range c.Members {
			wipe(t, m)
		}
		managerd(t, restore...)
	})
	for _, m := range c.Members {
		m.Start()
	}
	h.check()
}
