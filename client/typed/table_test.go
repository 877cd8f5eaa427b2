package typed_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/client/typed"
	"holdfast/errkind"
	"holdfast/internal/wire/jsonvalue"
	"holdfast/manager"
)

type widget struct {
	Color  string `json:"color,omitempty"`
	Count  int    `json:"count,omitempty"`
	Status string `json:"-" holdfast:"status"`
}

type item = typed.Item[widget]

// fixture is a manager with a table of widgets.
type fixture struct {
	*typed.Table[widget]
	t      *testing.T
	ctx    context.Context //nolint:containedctx // the test's own, with a deadline
	c      *client.Client
	socket string
	remote string
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	m, err := manager.Start(ctx, manager.Config{StateDir: t.TempDir(), Logger: slog.New(slog.DiscardHandler)})
	check(t, err)
	t.Cleanup(func() { check(t, m.Stop()) })
	f := &fixture{t: t, ctx: ctx, socket: m.Control, remote: m.Remote}
	f.c, err = client.New(client.Options{Endpoints: []string{"unix://" + m.Control}})
	check(t, err)
	t.Cleanup(func() { check(t, f.c.Close()) })
	f.Table = f.open("widget")
	return f
}

func (f *fixture) open(kind string) *typed.Table[widget] {
	f.t.Helper()
	table, err := typed.Open[widget](f.ctx, f.c, kind)
	check(f.t, err)
	return table
}

func (f *fixture) add(names ...string) {
	f.t.Helper()
	for _, name := range names {
		check(f.t, f.Create(f.ctx, item{Name: name, Value: widget{Color: "red"}}))
	}
}

// addJSON stores a widget as another program has written it.
func (f *fixture) addJSON(name, value string) {
	f.t.Helper()
	_, err := f.c.Control().CreateResource(f.ctx, &api.CreateResourceRequest{
		Kind: "widget", Annotations: &api.Annotations{Name: name}, Payload: jsonvalue.Wrap([]byte(value)),
	})
	check(f.t, err)
}

func (f *fixture) get(name string) item {
	f.t.Helper()
	w, err := f.Get(f.ctx, name)
	check(f.t, err)
	return w
}

func (f *fixture) compact() {
	f.t.Helper()
	_, err := f.c.Cluster().Compact(f.ctx, &holdfast.CompactRequest{})
	check(f.t, err)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func want[V comparable](t *testing.T, got, want V) {
	t.Helper()
	if got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

func wantError(t *testing.T, err error, kind errkind.Kind, text string) {
	t.Helper()
	if !errkind.Is(err, kind) || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want an error of kind %v with %q", err, kind, text)
	}
}

func paint(color string) func(*item) error {
	return func(w *item) error { w.Value.Color = color; return nil }
}

func increment(w *item) error { w.Value.Count++; return nil }

// names returns the names in a list. One that comes with an error ends with "!".
func names(list iter.Seq2[item, error]) string {
	var all []string
	for w, err := range list {
		if err != nil {
			w.Name += "!"
		}
		all = append(all, w.Name)
	}
	return strings.Join(all, " ")
}

func TestLifeOfAnItem(t *testing.T) {
	f := newFixture(t)
	check(t, f.Create(f.ctx, item{Name: "shop/Door", Labels: map[string]string{"tier": "front"}, Value: widget{Color: "red"}}))
	check(t, f.open("paint").Create(f.ctx, item{Name: "shop/door"}))
	wantError(t, f.open("Widget").Create(f.ctx, item{Name: "shop/door"}), errkind.Exists, "already has this name")
	before := f.c.Revision()
	check(t, f.Update(client.WithMessage(f.ctx, "sold"), "shop/door", paint("blue")))
	w := f.get("SHOP/door")
	want(t, fmt.Sprint(w.Name, w.Labels, w.Value, w.Generation, w.Revision > before), "shop/Doormap[tier:front] {blue 0 } 2 true")

	past := client.ReadAt(f.ctx, before)
	old, err := f.Get(past, "shop/door")
	check(t, err)
	want(t, old.Value.Color, "red")
	check(t, f.Update(past, "shop/door", increment)) // a write always starts from the present state
	want(t, f.get("shop/door").Value, widget{Color: "blue", Count: 1})

	check(t, f.Delete(f.ctx, "shop/door"))
	_, err = f.Get(f.ctx, "shop/door")
	for _, err := range []error{err, f.Delete(f.ctx, "shop/door"), f.Update(f.ctx, "shop/door", increment), f.Renew(f.ctx, "shop/door")} {
		wantError(t, err, errkind.NotFound, "widget shop/door: not found")
	}
	f.compact()
	var history []string
	for v, err := range f.History(f.ctx, "shop/door") {
		check(t, err)
		history = append(history, fmt.Sprint(v.Action, " ", v.Value.Color, " ", v.Message))
	}
	want(t, strings.Join(history, ","), "created red ,updated blue sold,updated blue ,deleted blue ")
}

func TestStatusIsOutsideTheSpec(t *testing.T) {
	f := newFixture(t)
	f.addJSON("a", `{"newer": true, "color": "red"}`)
	for _, status := range []string{"dry", "wet"} {
		check(t, f.Update(f.ctx, "a", func(w *item) error { w.Value.Status = status; return nil }))
	}
	revision := f.get("a").Revision
	check(t, f.Update(f.ctx, "a", paint("red")))
	w := f.get("a")
	want(t, fmt.Sprint(w.Value, w.Generation, w.Revision), fmt.Sprint(widget{Color: "red", Status: "wet"}, 1, revision))
	stored, err := f.c.Control().GetResource(f.ctx, &api.GetResourceRequest{ResourceID: w.ID})
	check(t, err)
	want(t, string(stored.Resource.Payload.Value), `{"newer": true, "color": "red"}`)
}

func TestList(t *testing.T) {
	f := newFixture(t)
	f.add("b/2", "C", "a", "b/1")
	f.addJSON("bad", `{"color": 1}`)
	check(t, f.open("widgets").Create(f.ctx, item{Name: "other"}))
	check(t, f.Update(f.ctx, "c", func(w *item) error { w.Labels["tier"] = "back"; return nil }))
	for _, c := range []struct {
		selector string
		bounds   []typed.Bound
		want     string
	}{
		{"", nil, "a b/1 b/2 bad! C"},
		{"tier in (front, back)", nil, "C"},
		{"!tier", []typed.Bound{typed.From("B/2")}, "b/2 bad!"},
		{"", []typed.Bound{typed.Prefix("b/")}, "b/1 b/2"},
		{"", []typed.Bound{typed.Prefix("b/"), typed.From("b/11")}, "b/2"},
		{".kind=widgets", nil, ""},
		{"tier in (", nil, "!"},
	} {
		want(t, names(f.List(f.ctx, c.selector, c.bounds...)), c.want)
		check(t, typed.Atomically(f.ctx, f.c, func(ctx context.Context) error {
			want(t, names(f.List(ctx, c.selector, c.bounds...)), c.want)
			return nil
		}))
	}
	check(t, f.Delete(f.ctx, "bad"))
}

func TestLongListShowsOneRevision(t *testing.T) {
	f := newFixture(t)
	const batches, each = 3, 400
	for b := range batches {
		request := &holdfast.TxnRequest{}
		for i := range each {
			o := &holdfast.Object{}
			o.SetValue(&api.Resource{Kind: "widget", Annotations: api.Annotations{Name: fmt.Sprintf("w%04d", i*batches+b)}})
			request.Operations = append(request.Operations, &holdfast.Operation{Op: &holdfast.Operation_Create{Create: o}})
		}
		_, err := f.c.Objects().Txn(f.ctx, request)
		check(t, err)
	}
	n := 0
	for w, err := range f.List(f.ctx, "") {
		check(t, err)
		if want(t, w.Name, fmt.Sprintf("w%04d", n)); n == 0 {
			check(t, f.Delete(f.ctx, "w1100"))
			f.add("w1100a")
		}
		n++
	}
	want(t, n, batches*each)
}

func TestConcurrentUpdatesAreAllKept(t *testing.T) {
	f := newFixture(t)
	f.add("a")
	const writers, each = 8, 10
	var group sync.WaitGroup
	for range writers {
		group.Go(func() {
			for range each {
				if err := f.Update(f.ctx, "a", increment); err != nil {
					t.Error(err)
				}
			}
		})
	}
	group.Wait()
	want(t, f.get("a").Value.Count, writers*each)
}

func TestBadInput(t *testing.T) {
	f := newFixture(t)
	f.add("a")
	anything, err := typed.Open[any](f.ctx, f.c, "anything")
	check(t, err)
	create := func(value any) error { return anything.Create(f.ctx, typed.Item[any]{Name: "x", Value: value}) }
	var deep any
	for range jsonvalue.MaxDepth + 1 {
		deep = []any{deep}
	}
	_, err = f.c.Control().CreateResource(f.ctx, &api.CreateResourceRequest{
		Kind: "widget", Annotations: &api.Annotations{Name: "binary"}, Payload: &types.Any{TypeUrl: "other"},
	})
	check(t, err)
	type untagged struct {
		Status string `holdfast:"status"`
	}
	_, errTag := typed.Open[untagged](f.ctx, f.c, "untagged")
	_, errKind := typed.Open[widget](f.ctx, f.c, "a/b")
	for _, c := range []struct {
		err  error
		kind errkind.Kind
		text string
	}{
		{errTag, errkind.Invalid, "cannot hold the status"},
		{errKind, errkind.Invalid, "is not a valid name"},
		{create(make(chan int)), errkind.Invalid, "anything x: value: cannot be encoded as JSON"},
		{create(deep), errkind.Limit, "resource x: value: is nested more than 100 levels deep"},
		{create(strings.Repeat("x", jsonvalue.MaxBytes)), errkind.Limit, "1000002 bytes of JSON, at most 1000000"},
		{f.Create(f.ctx, item{}), errkind.Invalid, "name: is empty"},
		{f.Create(f.ctx, item{Name: "a b"}), errkind.Invalid, `name: "a b" is not a valid name`},
		{f.Create(f.ctx, item{Name: strings.Repeat("n", 254)}), errkind.Invalid, "at most 253"},
		{f.Create(f.ctx, item{Name: "b", TTL: time.Millisecond}), errkind.Invalid, "ttl: is 1ms, must be at least 1s"},
		{f.Update(f.ctx, "a", func(w *item) error { w.Name = "b"; return nil }), errkind.Invalid, "cannot be changed"},
		{f.Update(f.ctx, "binary", increment), errkind.Invalid, `widget binary: value: is not JSON: it has the type "other"`},
		{f.Renew(f.ctx, "a"), errkind.Refused, "has no time to live"},
	} {
		wantError(t, c.err, c.kind, c.text)
	}
	// The largest value is accepted with the longest name and message.
	largest := typed.Item[any]{Name: strings.Repeat("n", 253), Value: strings.Repeat("x", jsonvalue.MaxBytes-2)}
	check(t, anything.Create(client.WithMessage(f.ctx, strings.Repeat("m", 1024)), largest))
	own := errors.New("own")
	want(t, f.Update(f.ctx, "a", func(w *item) error { w.Value.Count++; return own }), own)
	want(t, f.get("a").Value.Count, 0)
}

func TestWatch(t *testing.T) {
	f := newFixture(t)
	f.add("a")
	start := f.c.Revision()
	check(t, f.Update(f.ctx, "a", paint("blue")))
	check(t, f.open("paint").Create(f.ctx, item{Name: "a"}))
	watch := func(after uint64) string {
		var seen []string
		for c, err := range f.Watch(f.ctx, "", after) {
			check(t, err)
			seen = append(seen, fmt.Sprint(c.Action, " ", c.Name, " ", c.Value.Color, " ", c.Message))
			if after == 0 && len(seen) == 1 {
				check(t, f.Create(f.ctx, item{Name: "brief", TTL: time.Second, Value: widget{Color: "pink"}}))
			}
			if c.Action == typed.Deleted {
				break
			}
		}
		return strings.Join(seen, ",")
	}
	const later = " a blue ,created brief pink ,deleted brief pink the time to live has expired"
	want(t, watch(0), "created"+later)
	want(t, watch(start), "updated"+later)
	f.compact()
	_, err := client.Collect(f.Watch(f.ctx, "", start))
	wantError(t, err, errkind.OutOfRange, "compacted")
}
