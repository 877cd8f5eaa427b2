package dockerapi

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/model/selector"
	"holdfast/manager/state/store"
)

// eventStream sends the events of the cluster, and those of the engine between them.
type eventStream struct {
	client       *client.Client
	filters      selector.Filters
	since, until time.Time         // may be zero
	hostnames    map[string]string // of nodes, by ID

	mu sync.Mutex
	q  *request
}

func (s *Server) events(ctx context.Context, q *request) (err error) {
	e := &eventStream{client: s.client, q: q, hostnames: map[string]string{}}
	if e.filters, err = q.filters(); err != nil {
		return err
	}
	if e.since, err = parseTime("since", q.query.Get("since")); err != nil {
		return err
	}
	if e.until, err = parseTime("until", q.query.Get("until")); err != nil {
		return err
	}
	if !e.until.IsZero() && e.since.After(e.until) {
		return failure(http.StatusBadRequest, "since cannot be after until")
	}
	// Both sources begin before the headers are sent, so that a client misses nothing that it does after them.
	after, err := e.start(ctx)
	if err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	var local io.Reader
	if q.engine != nil && e.filters.Allows("scope", "local") && e.filters.Matches("type", isLocalType) {
		reply, err := q.get(ctx, "/events")
		if err != nil {
			return err
		}
		defer reply.Body.Close()
		local = reply.Body
	}
	q.begin(http.StatusOK, jsonType)
	if err := q.send(nil); err != nil {
		return err
	}
	if local != nil {
		group.Go(func() error { return e.relay(local) })
	}
	group.Go(func() error { return e.watch(ctx, after) })
	return group.Wait()
}

// isLocalType reports whether an engine that is a worker may have events of a type.
func isLocalType(name string) bool {
	return !slices.Contains([]string{"service", "task", "node", "secret", "config"}, name)
}

// start returns the revision after which the events begin. With only an end, that is the beginning of the history.
func (e *eventStream) start(ctx context.Context) (uint64, error) {
	switch {
	case !e.since.IsZero():
		r, err := e.client.Objects().FindRevision(ctx, &holdfast.FindRevisionRequest{At: store.Timestamp(e.since.Add(-1))})
		return r.GetRevision(), err
	case !e.until.IsZero():
		return 0, nil
	}
	r, err := e.client.Objects().List(ctx, &holdfast.ListRequest{Kind: holdfast.Kind_KIND_CLUSTER, CountOnly: true})
	return r.GetRevision(), err
}

// kinds returns the kinds to watch. Tasks are only for those who ask: they are many, and other clients do not know them.
func (e *eventStream) kinds() []holdfast.Kind {
	all := []holdfast.Kind{
		holdfast.Kind_KIND_SERVICE, holdfast.Kind_KIND_NODE, holdfast.Kind_KIND_NETWORK, holdfast.Kind_KIND_SECRET, holdfast.Kind_KIND_CONFIG,
	}
	if slices.Contains(e.filters["type"], "task") {
		all = append(all, holdfast.Kind_KIND_TASK)
	}
	return all
}

// watch sends the cluster's events after a revision, or from the oldest that is kept.
func (e *eventStream) watch(parent context.Context, after uint64) error {
	ctx, end := context.WithCancel(parent)
	defer end()
	begun := false
	for change, err := range e.client.Watch(ctx, client.WatchOptions{Kinds: e.kinds(), Start: client.From(after + 1), Previous: true}) {
		if gone, ok := errors.AsType[*errkind.Error](err); ok && gone.Kind == errkind.OutOfRange && gone.Now > after && !begun {
			return e.watch(parent, gone.Now)
		}
		begun = true
		switch at := store.Time(change.At); {
		case ctx.Err() != nil:
			return parent.Err()
		case err != nil:
			return err
		case change.Type == client.Synced && !e.until.IsZero():
			defer time.AfterFunc(time.Until(e.until), end).Stop() // it happens once
		case change.Type != client.Changed || at.Before(e.since):
		case !e.until.IsZero() && at.After(e.until):
			return nil
		default:
			if err := e.report(parent, change); err != nil {
				return err
			}
		}
	}
	return nil
}

// relay sends the engine's events. If the engine stops, the whole stream ends, so that the client knows of the gap.
func (e *eventStream) relay(from io.Reader) error {
	for in := json.NewDecoder(from); ; {
		var event json.RawMessage
		err := in.Decode(&event)
		if errors.Is(err, io.EOF) && !e.until.IsZero() {
			return nil
		}
		if err == nil && !isOfSwarm(event) {
			err = e.send(event)
		}
		if err != nil {
			return err
		}
	}
}

// isOfSwarm reports whether an engine's event is about the cluster. A manager engine has those too, and a client must get each only once.
func isOfSwarm(event json.RawMessage) bool {
	var e struct {
		Scope string `json:"scope"`
	}
	return json.Unmarshal(event, &e) == nil && e.Scope == "swarm"
}

func (e *eventStream) send(event any) error {
	line, err := json.Marshal(event)
	if err != nil {
		return err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.q.send(append(line, '\n'))
}
