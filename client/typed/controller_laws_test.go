package typed

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/internal/model/kinds"
)

// trial checks two laws, while handlers misbehave and leaders change:
//
//   - A controller never runs two calls for one name. It eventually sees each item's last generation, whatever other items do.
//   - Each reconciled item that does not expire has a successful Cleanup after its children's, and before its removal.
//
// The model's lock guards the fields.
type trial struct {
	*model
	t          *testing.T
	chance     *rand.Rand // of the handlers
	isCalm     bool       // handlers misbehave only for the items whose values say so
	reconciled map[string]uint64
	cleaned    map[string]bool // by ID, like reconciled
}

func TestControllerLaws(t *testing.T) {
	captureLog(t)
	cleanups := 0
	for seed := range uint64(50) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := &trial{model: newModel(), t: t, reconciled: map[string]uint64{}, cleaned: map[string]bool{}}
				r.chance = rand.New(rand.NewPCG(seed, 1))
				r.onRemove = r.checkRemoval
				r.run(rand.New(rand.NewPCG(seed, 2)))
				cleanups += len(r.cleaned)
			})
		})
	}
	if cleanups == 0 {
		t.Error("no trial has had a cleanup")
	}
}

func (r *trial) run(random *rand.Rand) {
	var processes sync.WaitGroup
	defer processes.Wait()
	ctx, cancel := context.WithCancel(r.t.Context())
	defer cancel()

	depose := r.lead(ctx, &processes, random)
	for range 150 {
		name := fmt.Sprint("item", random.IntN(10))
		switch n := random.IntN(20); {
		case n == 0:
			depose()
			depose = r.lead(ctx, &processes, random)
		case n < 4:
			r.delete(name)
		case n < 8:
			r.writeStatus(name)
		default:
			r.put(name, random)
		}
		time.Sleep(time.Duration(random.IntN(3)) * time.Duration(random.IntN(2000)) * time.Millisecond)
	}

	// The items with bad values continue to panic, hang and fail. All others must settle.
	r.mu.Lock()
	r.isCalm = true
	r.mu.Unlock()
	time.Sleep(10 * time.Minute)
	r.checkSettled()
}

// put writes a random value. A new item may get an owner or a time to live.
func (r *trial) put(name string, random *rand.Rand) {
	r.mu.Lock()
	defer r.mu.Unlock()

	values := []string{`"panic"`, `"hang"`, `[]`, `"a"`, `"b"`, `"c"`, `"d"`, `"e"`, `"f"`, `"g"`}
	value := values[random.IntN(len(values))]
	owner := r.items[fmt.Sprint("item", random.IntN(10))]
	expires := random.IntN(8) == 0
	isNew := r.items[name] == nil

	r.edit(name, func(next *api.Resource) {
		withJSON(value)(next)
		if isNew && owner != nil && acceptsFinalizers(owner) {
			next.Owner = kinds.OwnerKey(owner)
		}
		if isNew && expires {
			withTTL(next)
		}
	})
}

// lead starts a process with its own cache. After depose, the model refuses its writes, and it notices that a little later.
func (r *trial) lead(ctx context.Context, processes *sync.WaitGroup, random *rand.Rand) (depose func()) {
	term, endTerm := context.WithCancel(ctx)
	process, stop := context.WithCancel(context.WithValue(ctx, termKey{}, term))
	notice := time.Duration(random.IntN(3000)) * time.Millisecond
	c := r.cache(process, time.Duration(random.IntN(100))*time.Millisecond)

	busy := map[string]bool{}
	controller := c.controller(Handler[string]{
		Workers: 1 + random.IntN(3), Timeout: time.Second, Sources: []Source{c.Owners("widget")}, Finalizer: "cloud",
		Reconcile: func(ctx context.Context, item Item[string]) error {
			return r.call(ctx, busy, item, r.checkReconcile, func() { r.reconciled[item.ID] = max(r.reconciled[item.ID], item.Generation) })
		},
		Cleanup: func(ctx context.Context, item Item[string]) error {
			return r.call(ctx, busy, item, r.checkCleanup, func() { r.cleaned[item.ID] = true })
		},
	}, r.model)

	processes.Go(func() {
		err := Run(process, controller)
		same(r.t, errors.Is(err, context.Canceled), true)

		r.mu.Lock()
		defer r.mu.Unlock()
		same(r.t, len(busy), 0)
	})
	return func() {
		endTerm()
		time.AfterFunc(notice, stop)
	}
}

// call is a function of a handler. check runs at its start, and succeed if it does not misbehave.
func (r *trial) call(ctx context.Context, busy map[string]bool, item Item[string], check func(Item[string]), succeed func()) error {
	r.mu.Lock()
	if busy[item.Name] {
		r.t.Errorf("%s has two calls", item.Name)
	}
	busy[item.Name] = true
	check(item)
	behavior := item.Value
	if !r.isCalm && r.chance.IntN(3) == 0 {
		behavior = []string{"panic", "hang", "block", "fail", "again"}[r.chance.IntN(5)]
	}
	r.mu.Unlock()

	defer func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(busy, item.Name)
	}()

	time.Sleep(900 * time.Millisecond) // long enough for changes to arrive during the call
	switch behavior {
	case "panic":
		panic("on purpose")
	case "hang":
		time.Sleep(30 * time.Second)
		return errors.New("too late")
	case "block":
		<-ctx.Done()
		return ctx.Err()
	case "fail":
		r.writeStatus(item.Name)
		return errors.New("failure")
	case "again":
		return Again(time.Second)
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	succeed()
	return nil
}

func (r *trial) checkReconcile(item Item[string]) {
	if !item.DeletedAt.IsZero() {
		r.t.Errorf("%s is reconciled while it is being deleted", item.ID)
	}
	r.reconciled[item.ID] = max(r.reconciled[item.ID], 0) // a call that fails may have had effects too
}

func (r *trial) checkCleanup(item Item[string]) {
	stored := r.items[item.Name]
	if stored.GetID() != item.ID { // another leader has finished it
		same(r.t, r.cleaned[item.ID], true)
		return
	}
	if children := r.children(item.Name); len(children) > 0 || !kinds.IsDeleting(stored) {
		r.t.Errorf("%s is cleaned up too early, and has the children %v", item.ID, children)
	}
}

func (r *trial) checkRemoval(stored *api.Resource) {
	_, wasReconciled := r.reconciled[stored.ID]
	if wasReconciled && stored.TTL == nil && !r.cleaned[stored.ID] {
		r.t.Errorf("%s is removed without a cleanup", stored.ID)
	}
}

func (r *trial) checkSettled() {
	r.mu.Lock()
	defer r.mu.Unlock()

	for name, stored := range r.items {
		isBad := len(stored.Payload.Value) != len(`"a"`)
		switch {
		case isBad:
		case kinds.IsDeleting(stored) && len(r.children(name)) == 0:
			r.t.Errorf("%s is still being deleted", stored.ID)
		case !kinds.IsDeleting(stored) && r.reconciled[stored.ID] != stored.Meta.Generation:
			r.t.Errorf("%s has the generation %d, but %d was reconciled", stored.ID, stored.Meta.Generation, r.reconciled[stored.ID])
		}
	}
}
