package typed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/client"
	"holdfast/internal/wire/jsonvalue"
)

// offline returns a cache that follows no cluster. Its index has each value.
func offline() *Cache[string] {
	byValue := func(v string) []string { return []string{v} }
	c := newCache(&Table[string]{codec: codec[string]{kind: "widget"}}, []func(string) []string{byValue})
	c.seen = func() uint64 { return 0 }
	return c
}

// listOf returns the list with which a watch begins, from pairs such as "name=value".
func listOf(pairs ...string) batch {
	b := batch{synced: true}
	for _, pair := range pairs {
		name, value, _ := strings.Cut(pair, "=")
		r := &api.Resource{Annotations: api.Annotations{Name: name}, Payload: jsonvalue.Wrap(fmt.Appendf(nil, "%q", value))}
		b.events = append(b.events, client.Event{Type: client.Present, Object: wrap(r)})
	}
	return b
}

// After a compaction the cache lists again, and must notice what it has missed.
func TestNewListReplacesTheCache(t *testing.T) {
	c := offline()
	c.apply(listOf("gone=red", "changed=red", "same=red"))
	changed := map[string]bool{}
	stop := c.listen(func(one change) { changed[cmp.Or(one.after, one.before).Annotations.Name] = true })
	defer stop()
	clear(changed)
	c.apply(listOf("changed=blue", "new=red", "same=red"))
	all, allErr := c.Items()
	red, redErr := c.Find("red")
	blue, blueErr := c.Find("blue")
	if err := errors.Join(allErr, redErr, blueErr); err != nil {
		t.Fatal(err)
	}
	if len(all) != 3 || len(red) != 2 || red[0].Name != "new" || len(blue) != 1 {
		t.Errorf("the cache has %v, and the red ones are %v", all, red)
	}
	if got := fmt.Sprint(changed); got != "map[changed:true gone:true new:true]" {
		t.Errorf("listeners were told about %s", got)
	}
}

func TestInterruptedListIsSeenOnce(t *testing.T) {
	events := []client.Event{
		{Type: client.Present},
		{Type: client.Restarted},
		{Type: client.Present},
		{Type: client.Present},
		{Type: client.Synced},
		{Type: client.Changed, More: true},
		{Type: client.Changed, More: true},
		{Type: client.Changed},
		{Type: client.Changed},
	}
	got := ""
	for b, err := range batches(func(yield func(client.Event, error) bool) {
		for _, e := range events {
			yield(e, nil)
		}
	}) {
		if err != nil {
			t.Fatal(err)
		}
		got += fmt.Sprint(len(b.events), b.synced, " ")
	}
	if want := "2 true 3 false 1 false "; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, failure, start := offline(), errors.New("failure"), time.Now()
		c.apply(listOf("failing=x", "sound=x"))
		results := []error{failure, failure, failure, Again(time.Second), failure, nil}
		var calls []string
		go func() {
			time.Sleep(time.Hour)
			c.err = errors.ErrUnsupported
			close(c.stopped)
		}()
		err := c.Reconcile(t.Context(), func(_ context.Context, name string) (err error) {
			if calls = append(calls, fmt.Sprint(name, "@", time.Since(start))); name == "failing" {
				err, results = results[0], results[1:]
			}
			return err
		})
		const want = "failing@0s sound@0s failing@50ms failing@150ms failing@350ms failing@1.35s failing@1.4s"
		if got := strings.Join(calls, " "); got != want || !errors.Is(err, errors.ErrUnsupported) {
			t.Errorf("got %s and %v, want %s", got, err, want)
		}
	})
}

// Whatever another program has stored, decoding it does not panic, and an update that changes nothing keeps it.
func FuzzDecode(f *testing.F) {
	f.Add([]byte(`{"Name": "a", "Parts": [1, {"b": null}]}`), []byte(`{"ready": 1}`))
	f.Add([]byte(`[`), []byte(`null`))
	type value struct {
		Name   string
		Parts  []any
		Status map[string]int `json:"-" holdfast:"status"`
	}
	c, err := newCodec[value]("widget")
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, payload, status []byte) {
		stored := &api.Resource{Payload: jsonvalue.Wrap(payload), Status: jsonvalue.Wrap(status)}
		if next, err := c.change(stored, func(*Item[value]) error { return nil }); err == nil && !next.Equal(stored) {
			t.Errorf("%v became %v", stored, next)
		}
	})
}

func TestWorkersNeverShareAName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, start, outside := offline(), time.Now(), make(chan string)
		c.apply(listOf("a=x", "b=x"))
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		go func() {
			time.Sleep(time.Second)
			for _, name := range []string{"A", "c", "d"} {
				outside <- name
			}
			close(outside)
		}()
		var mu sync.Mutex
		var calls []string
		opts := ReconcileOptions{Workers: 3, Sources: []Source{Names(outside)}}
		err := c.ReconcileWith(ctx, opts, func(_ context.Context, name string) error {
			mu.Lock()
			calls = append(calls, fmt.Sprint(name, "@", time.Since(start)))
			mu.Unlock()
			time.Sleep(time.Minute)
			return nil
		})
		slices.Sort(calls)
		const want = "A@1m0s a@0s b@0s c@1s d@1m0s"
		if got := strings.Join(calls, " "); got != want || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %s and %v, want %s", got, err, want)
		}
	})
}
