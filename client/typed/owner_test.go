package typed_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"holdfast/client"
	"holdfast/client/typed"
	"holdfast/errkind"
	"holdfast/test/managertest"
)

// withSimulatedManager runs a test in a bubble, against a simulated manager.
func withSimulatedManager(t *testing.T, test func(*testing.T, *fixture)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, err := client.New(client.Options{Endpoints: []string{"unix:///manager"}, Dial: managertest.New(t).Dial})
		check(t, err)
		t.Cleanup(func() { check(t, c.Close()) })

		f := &fixture{t: t, ctx: t.Context(), c: c}
		f.Table = f.open("widget")
		test(t, f)
	})
}

// step makes one change of a script: "+a" creates a, "+a<b" creates it with the owner b, "a<b" changes its owner, and "-a" deletes it.
func (f *fixture) step(ctx context.Context, text string) error {
	name, owner, _ := strings.Cut(strings.TrimLeft(text, "+-"), "<")
	if owner != "" {
		owner = "Widget/" + strings.ToUpper(owner)
	}

	switch text[0] {
	case '+':
		return f.Create(ctx, item{Name: name, Owner: owner})
	case '-':
		return f.Delete(ctx, name)
	}
	return f.Update(ctx, name, func(w *item) error { w.Owner = owner; return nil })
}

// transact runs a script as one transaction, and returns the items at its revision. One that is being deleted ends with "!".
func (f *fixture) transact(script string) (string, error) {
	synctest.Wait()
	_, revision, err := f.Snapshot(f.ctx, "")
	check(f.t, err)

	err = typed.Atomically(f.ctx, f.c, func(ctx context.Context) (err error) {
		for text := range strings.FieldsSeq(script) {
			err = errors.Join(err, f.step(ctx, text))
		}
		return err
	})
	if err == nil && script != "" {
		revision++
	}

	var all []string
	for w, err := range f.List(client.ReadAt(f.ctx, revision), "") {
		check(f.t, err)
		text := w.Name + strings.Replace(strings.ToLower(w.Owner), "widget/", "<", 1)
		if !w.DeletedAt.IsZero() {
			text += "!"
		}
		all = append(all, text)
	}
	return strings.Join(all, " "), err
}

// Each case runs with its names in both orders, because a transaction without owners sorts by name.
func TestTransactionOrdersOwners(t *testing.T) {
	orders := map[string]*strings.Replacer{"a to c": strings.NewReplacer(), "c to a": strings.NewReplacer("a", "c", "c", "a")}
	for name, c := range map[string]struct{ before, script, after string }{
		"a new tree":                  {"", "+c<b +b<a +a", "a b<a c<b"},
		"an adoption":                 {"+a +b +c", "c<b b<a", "a b<a c<b"},
		"a whole tree goes at once":   {"+a +b<a +c<b", "-a -b -c", ""},
		"a child leaves in time":      {"+a +b +c<a", "-a c<b", "b c<b"},
		"a child joins in time":       {"+a", "-a +b<a", "a! b<a"},
		"owner and child swap":        {"+a +b<a", "a<b b<", "a<b b"},
		"a former owner gets one":     {"+a +b<a +c", "a<c b<c", "a<c b<c c"},
		"an owner without its child":  {"+a +b<a +c", "a<c -b", "a<c c"},
		"a tree is created once more": {"+a +b<a", "-a -b +b<a +a", "a b<a"},
	} {
		for order, rename := range orders {
			t.Run(name+", "+order, func(t *testing.T) {
				withSimulatedManager(t, func(t *testing.T, f *fixture) {
					_, err := f.transact(rename.Replace(c.before))
					check(t, err)

					got, err := f.transact(rename.Replace(c.script))
					check(t, err)
					wanted := strings.Fields(rename.Replace(c.after))
					slices.Sort(wanted)
					want(t, got, strings.Join(wanted, " "))
				})
			})
		}
	}
}

// Any forest can be created in one transaction, and removed in another, whatever the order of the calls.
func TestTransactionsOfRandomForests(t *testing.T) {
	withSimulatedManager(t, func(t *testing.T, f *fixture) {
		for seed := range uint64(30) {
			random := rand.New(rand.NewPCG(seed, 0))
			names := random.Perm(8)
			var creates, deletes []string
			for i, name := range names {
				owner := ""
				if at := random.IntN(i + 1); at < i {
					owner = fmt.Sprint("<", names[at])
				}
				creates, deletes = append(creates, fmt.Sprint("+", name, owner)), append(deletes, fmt.Sprint("-", name))
			}
			random.Shuffle(len(creates), func(i, j int) { creates[i], creates[j] = creates[j], creates[i] })

			_, errCreate := f.transact(strings.Join(creates, " "))
			if left, err := f.transact(strings.Join(deletes, " ")); errCreate != nil || err != nil || left != "" {
				t.Fatalf("seed %d, %v: %v, %v; %q is left", seed, creates, errCreate, err, left)
			}
		}
	})
}

func TestTransactionsThatBreakRulesOfOwners(t *testing.T) {
	withSimulatedManager(t, func(t *testing.T, f *fixture) {
		_, err := f.transact("+a +b<a")
		check(t, err)

		got, err := f.transact("+c -a +a")
		wantError(t, err, errkind.Exists, "a")
		failed, _ := errors.AsType[*errkind.Error](err)
		want(t, strings.Contains(failed.Hint, "replace it with Put"), true)
		want(t, got, "a b<a")

		got, err = f.transact("+c<d +d<c")
		wantError(t, err, errkind.Refused, "owner")
		want(t, got, "a b<a")
	})
}

func TestChangesBeforeADelete(t *testing.T) {
	withSimulatedManager(t, func(t *testing.T, f *fixture) {
		f.add("door")
		check(t, typed.Atomically(f.ctx, f.c, func(ctx context.Context) error {
			check(t, f.Update(ctx, "door", func(w *item) error { w.Finalizers, w.Value.Color = []string{"cloud"}, "blue"; return nil }))
			check(t, f.Delete(ctx, "door"))
			_, err := f.Get(ctx, "door")
			wantError(t, err, errkind.NotFound, "door")
			return nil
		}))
		door := f.get("door")
		want(t, fmt.Sprintln(door.Finalizers, door.Value.Color, door.DeletedAt.IsZero()), "[cloud] blue false\n")

		// Without its finalizer, the item goes at once, and its name is free.
		gate, err := f.Insert(f.ctx, item{Name: "gate", Finalizers: []string{"cloud"}})
		check(t, err)
		check(t, typed.Atomically(f.ctx, f.c, func(ctx context.Context) error {
			return errors.Join(f.Release(ctx, gate, "cloud"), f.Delete(ctx, "gate"), f.Create(ctx, item{Name: "gate"}))
		}))
		want(t, f.get("gate").ID != gate.ID, true)
	})
}

func TestRelease(t *testing.T) {
	withSimulatedManager(t, func(t *testing.T, f *fixture) {
		f.addJSON("door", `{"count":"many"}`) // a value that cannot be decoded must not block its release
		check(t, f.Put(f.ctx, item{Name: "gate", Finalizers: []string{"cloud", "dns"}}))
		door, _ := f.Get(f.ctx, "door")
		check(t, f.Release(f.ctx, door, "cloud"))

		first := f.get("gate")
		check(t, f.Release(f.ctx, first, "cloud"))
		want(t, fmt.Sprint(first.Finalizers, f.get("gate").Finalizers), "[cloud dns] [dns]")
		check(t, f.Release(f.ctx, first, "dns"))
		check(t, f.Delete(f.ctx, "gate"))

		check(t, f.Create(f.ctx, item{Name: "gate", Finalizers: []string{"cloud"}}))
		wantError(t, f.Release(f.ctx, first, "cloud"), errkind.NotFound, "gate")
		want(t, len(f.get("gate").Finalizers), 1)
	})
}

func TestPutRepairsAnItemThatIsBeingDeleted(t *testing.T) {
	withSimulatedManager(t, func(t *testing.T, f *fixture) {
		loose, err := typed.Open[string](f.ctx, f.c, "widget")
		check(t, err)
		check(t, loose.Create(f.ctx, typed.Item[string]{Name: "door", Value: "not a widget", Finalizers: []string{"cloud"}}))
		check(t, f.Delete(f.ctx, "door"))

		check(t, f.Put(f.ctx, item{Name: "door"}))
		door := f.get("door")
		want(t, fmt.Sprint(door.Finalizers, door.DeletedAt.IsZero()), "[cloud] false")
		wantError(t, f.Put(f.ctx, item{Name: "door"}), errkind.Refused, "is being deleted")
	})
}
