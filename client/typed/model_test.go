package typed

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/host/sleep"
	"holdfast/internal/model/kinds"
	"holdfast/internal/wire/jsonvalue"
)

// model stands for the managers in a bubble of testing/synctest. It has one table, whose values are strings, and follows the rules of
// owners and finalizers.
type model struct {
	mu       sync.Mutex
	items    map[string]*api.Resource
	revision uint64
	feeds    []chan batch
	onRemove func(*api.Resource) // runs under the lock
}

func newModel() *model {
	return &model{items: map[string]*api.Resource{}, onRemove: func(*api.Resource) {}}
}

// cache returns a cache that applies each change after a lag, until ctx ends.
func (m *model) cache(ctx context.Context, lag time.Duration, indexes ...func(string) []string) *Cache[string] {
	m.mu.Lock()
	defer m.mu.Unlock()

	c := newCache(&Table[string]{codec: codec[string]{kind: "widget"}}, indexes)
	c.seen = func() uint64 {
		m.mu.Lock()
		defer m.mu.Unlock()
		return m.revision
	}
	list := batch{synced: true, revision: m.revision}
	for _, r := range m.items {
		list.events = append(list.events, client.Event{Object: wrap(r)})
	}
	c.apply(list)

	feed := make(chan batch, 5000)
	m.feeds = append(m.feeds, feed)
	go func() {
		defer close(c.stopped)
		for ctx.Err() == nil {
			select {
			case b := <-feed:
				if lag == 0 || sleep.For(ctx, lag) {
					c.apply(b)
				}
			case <-ctx.Done():
			}
		}
		c.err = errStopped("widget", ctx.Err())
	}()
	return c
}

func (m *model) publish(action holdfast.Action, r *api.Resource) {
	m.revision++
	for _, feed := range m.feeds {
		feed <- batch{revision: m.revision, events: []client.Event{{Action: action, Object: wrap(r)}}}
	}
}

// edit changes or creates an item. The caller holds the lock.
func (m *model) edit(name string, fn func(*api.Resource)) {
	old := m.items[name]
	next := &api.Resource{ID: fmt.Sprint(name, "#", m.revision), Kind: "widget", Annotations: api.Annotations{Name: name}}
	if old != nil {
		next = old.Copy()
	}

	fn(next)
	if next.Equal(old) {
		return
	}
	if !(change{before: old, after: next}).isOfStatus() {
		next.Meta.Generation++
	}
	m.items[name] = next
	m.publish(holdfast.Action_ACTION_UPDATE, next)
}

// write is edit for a client.
func (m *model) write(name string, edits ...func(*api.Resource)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.edit(name, func(r *api.Resource) {
		for _, edit := range edits {
			edit(r)
		}
	})
}

func withValue(v string) func(*api.Resource) { return withJSON(strconv.Quote(v)) }

func withJSON(text string) func(*api.Resource) {
	return func(r *api.Resource) { r.Payload = jsonvalue.Wrap([]byte(text)) }
}

func withOwner(owner string) func(*api.Resource) { return func(r *api.Resource) { r.Owner = owner } }

func withTTL(r *api.Resource) { r.TTL = types.DurationProto(time.Hour) }

func (m *model) writeStatus(name string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.items[name] != nil {
		m.edit(name, func(r *api.Resource) { r.Status = jsonvalue.Wrap(fmt.Append(nil, m.revision)) })
	}
}

func (m *model) get(name string) *api.Resource {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.items[name]
}

func (m *model) delete(name string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.items[name] != nil {
		m.sweep(name)
	}
}

func (m *model) children(name string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m.items)), func(child string) bool { return m.items[child].Owner != "widget/"+name })
}

// sweep marks an item and its descendants, and removes what waits for nothing.
func (m *model) sweep(name string) {
	children := m.children(name)
	m.edit(name, func(r *api.Resource) {
		if r.DeletedAt == nil && len(children) > 0 {
			r.Finalizers = append(r.Finalizers, kinds.ChildrenFinalizer)
		}
		r.DeletedAt = &types.Timestamp{Seconds: 1}
	})
	for _, child := range children {
		m.sweep(child)
	}
	m.settle(name)
}

// settle removes an item that is being deleted and waits for nothing, and then looks at its owner.
func (m *model) settle(name string) {
	if !kinds.IsDeleting(m.items[name]) || len(m.children(name)) > 0 {
		return
	}
	m.edit(name, without(kinds.ChildrenFinalizer))

	r := m.items[name]
	if len(r.Finalizers) == 0 {
		m.onRemove(r)
		delete(m.items, name)
		m.publish(holdfast.Action_ACTION_REMOVE, r)
		_, owner := kinds.SplitName(resources, r.Owner)
		m.settle(owner)
	}
}

func without(finalizer string) func(*api.Resource) {
	return func(r *api.Resource) {
		r.Finalizers = slices.DeleteFunc(r.Finalizers, func(name string) bool { return name == finalizer })
	}
}

func (m *model) protect(ctx context.Context, item Item[string], finalizer string) error {
	return m.editFenced(ctx, item, func(r *api.Resource) {
		if acceptsFinalizers(r) && !slices.Contains(r.Finalizers, finalizer) {
			r.Finalizers = append(r.Finalizers, finalizer)
		}
	})
}

func (m *model) Release(ctx context.Context, item Item[string], finalizer string) error {
	return m.editFenced(ctx, item, without(finalizer))
}

// termKey has the context of a leadership. The model refuses the writes of one that has ended.
type termKey struct{}

func (m *model) editFenced(ctx context.Context, item Item[string], fn func(*api.Resource)) error {
	m.mu.Lock()
	defer m.mu.Unlock()

	term, isFenced := ctx.Value(termKey{}).(context.Context)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case isFenced && term.Err() != nil:
		return ErrLost
	case m.items[item.Name].GetID() != item.ID:
		return errkind.New(errkind.NotFound, "not found")
	}
	m.edit(item.Name, fn)
	m.settle(item.Name)
	return nil
}

// logBuffer has what slog's default logger has written.
type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

// captureLog replaces slog's default logger for a test, which must not be parallel.
func captureLog(t *testing.T) *logBuffer {
	logger, output, flags := slog.Default(), log.Writer(), log.Flags()
	t.Cleanup(func() {
		slog.SetDefault(logger)
		log.SetOutput(output)
		log.SetFlags(flags)
	})

	b := &logBuffer{}
	slog.SetDefault(slog.New(slog.NewTextHandler(b, nil)))
	return b
}

func (b *logBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *logBuffer) count(text string) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return bytes.Count(b.text.Bytes(), []byte(text))
}
