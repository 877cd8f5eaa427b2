package client_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/wire"
)

// readers makes gets at a manager that is at revision 42. It answers the names "slow" only after release, and refuses the name "bad".
type readers struct {
	*fake
	c       *client.Client
	release chan struct{}
	stored  atomic.Int64 // the generation of every resource
}

func newReaders(t *testing.T) *readers {
	r := &readers{release: make(chan struct{})}
	r.fake = newFake(t, []string{"a"}, func(_ *manager, call received) (any, error) {
		fresh, err := wire.ParseFreshness(call.freshness)
		if err != nil || fresh.Revision > 42 {
			<-r.release
		}
		reply, generation := &holdfast.ReadResponse{Revision: max(42, fresh.Revision)}, uint64(r.stored.Load())
		for _, o := range call.request.(*holdfast.ReadRequest).Operations {
			switch o.GetGet().Name {
			case "slow":
				<-r.release
			case "bad":
				return nil, errkind.New(errkind.NotAllowed, "it is bad")
			}
			found := &holdfast.GetResponse{Object: &holdfast.Object{}}
			found.Object.SetValue(&api.Resource{ID: o.GetGet().Name, Meta: api.Meta{Generation: generation}})
			reply.Results = append(reply.Results, &holdfast.ReadResult{Result: &holdfast.ReadResult_Get{Get: found}})
		}
		return reply, nil
	})
	r.c = r.client(t, client.Options{Endpoints: []string{"unix:///a"}})
	t.Cleanup(func() { close(r.release) })
	return r
}

// get starts a Read. The result is "NAME GENERATION" for each name, the kind of its error, or "" while it has not returned.
func (r *readers) get(ctx context.Context, names ...string) func() string {
	var result atomic.Value
	result.Store("")
	go func() {
		request := &holdfast.ReadRequest{}
		for _, name := range names {
			get := &holdfast.ReadOperation_Get{Get: &holdfast.GetRequest{Kind: holdfast.Kind_KIND_RESOURCE, Name: name}}
			request.Operations = append(request.Operations, &holdfast.ReadOperation{Op: get})
		}
		reply, err := r.c.Objects().Read(ctx, request)
		if err != nil {
			result.Store(fmt.Sprint(errkind.Of(err)))
			return
		}
		var all []string
		for _, one := range reply.Results {
			found := one.GetGet().Object.GetResource()
			all = append(all, fmt.Sprint(found.ID, " ", found.Meta.Generation))
		}
		result.Store(strings.Join(all, " "))
	}()
	synctest.Wait()
	return func() string { return result.Load().(string) }
}

// occupy starts so many slow gets that the next ones wait.
func (r *readers) occupy(ctx context.Context) {
	for range 4 {
		r.get(ctx, "slow")
	}
}

// sizes returns the number of gets in each call after those of occupy.
func (r *readers) sizes() (all []int) {
	for _, call := range r.received("Read")[4:] {
		all = append(all, len(call.request.(*holdfast.ReadRequest).Operations))
	}
	return all
}

func wantResults(t *testing.T, got []func() string, want ...string) {
	t.Helper()
	time.Sleep(50 * time.Millisecond)
	for i := range got {
		if got[i]() != want[i] {
			t.Errorf("get %d has the result %q, want %q", i, got[i](), want[i])
		}
	}
}

// Gets share a call, and do not wait long for the slow ones before them.
func TestGetsShareACall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReaders(t)
		r.occupy(t.Context())
		reasoned := client.WithMessage(t.Context(), "why")
		wantResults(t, []func() string{r.get(t.Context(), "a"), r.get(reasoned, "b"), r.get(t.Context(), "a")}, "a 0", "b 0", "a 0")
		if got := r.sizes(); !slices.Equal(got, []int{3}) {
			t.Errorf("the calls have %v gets", got)
		}
	})
}

// A Read is never split, since all its gets must show one revision.
func TestReadsOfAFewGetsShareACall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReaders(t)
		r.occupy(t.Context())
		var all []func() string
		var want []string
		for i, n := range []int{9, 2, 1, 8, 8, 8, 8, 8, 8, 8, 8} {
			var names []string
			for j := range n {
				names = append(names, fmt.Sprint(i, "-", j))
			}
			all = append(all, r.get(t.Context(), names...))
			want = append(want, strings.Join(names, " 0 ")+" 0")
		}

		wantResults(t, all, want...)
		if got := slices.Sorted(slices.Values(r.sizes())); !slices.Equal(got, []int{8, 9, 59}) {
			t.Errorf("the calls have %v gets", got)
		}
	})
}

func TestGetJoinsNoCallThatWasSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReaders(t)
		r.occupy(t.Context())
		early := []func() string{r.get(t.Context(), "a"), r.get(t.Context(), "slow")}
		wantResults(t, early, "", "")

		r.stored.Store(1)
		wantResults(t, []func() string{r.get(t.Context(), "a")}, "a 1")
	})
}

func TestGetDoesNotFailWithItsCompanions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReaders(t)
		r.occupy(t.Context())
		canceled, cancel := context.WithCancel(t.Context())
		all := []func() string{r.get(canceled, "a"), r.get(t.Context(), "bad"), r.get(t.Context(), "c")}
		all = append(all, r.get(t.Context(), "d", "bad"), r.get(t.Context(), "e", "f"))
		cancel()
		refused := fmt.Sprint(errkind.NotAllowed)
		wantResults(t, all, fmt.Sprint(errkind.Canceled), refused, "c 0", refused, "e 0 f 0")
	})
}

func TestSharedGetKeepsItsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReaders(t)
		r.occupy(t.Context())
		within := func(d time.Duration) context.Context {
			ctx, cancel := context.WithTimeout(t.Context(), d)
			t.Cleanup(cancel)
			return ctx
		}
		all := []func() string{r.get(within(time.Second), "slow"), r.get(within(time.Hour), "slow"), r.get(within(time.Millisecond), "c")}
		time.Sleep(time.Second)
		wantResults(t, all, fmt.Sprint(errkind.DeadlineReached), "", "c 0")
	})
}

// A get waits neither for the revision of another one, nor for a leader if it needs none. It is never answered with too old a revision.
func TestGetsKeepTheirReadModes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReaders(t)
		atLeast := func(revision uint64) context.Context { return client.ReadAtLeast(t.Context(), revision) }
		r.occupy(atLeast(1))
		past := client.ReadAt(t.Context(), 7)
		all := []func() string{r.get(atLeast(43), "a"), r.get(atLeast(42), "b"), r.get(t.Context(), "c"), r.get(past, "d")}
		wantResults(t, all, "", "b 0", "c 0", "d 0")

		var modes []string
		for _, call := range r.received("Read")[4:] {
			modes = append(modes, call.freshness)
		}
		if want := []string{"", "at=7", "min=42", "min=43"}; !slices.Equal(modes, want) {
			t.Errorf("the calls have the modes %q, want %q", modes, want)
		}
	})
}
