package typed

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/model/id"
)

// lockKind is the table with an item for each holder and each waiter of a Mutex. Its name is that of the lock, a slash and a random ID.
const lockKind = "lock-queue"

// Mutex is a lock with a name, which processes get in the order in which they have asked for it. A release wakes only the next of them.
// Any number of goroutines can wait through the same Mutex.
type Mutex struct {
	queue  *Table[process]
	prefix string // of the names of its items, in lower case
	ttl    time.Duration
}

// NewMutex returns the lock with a name. If a holder or a waiter dies, it loses its place after ttl, which must be at least one second.
// NewMutex keeps trying until ctx ends.
func NewMutex(ctx context.Context, c *client.Client, name string, ttl time.Duration) (*Mutex, error) {
	if err := checkSession(ctx, ttl); err != nil {
		return nil, err
	}
	if name == "" {
		return nil, errkind.Field("name", "is empty").On("lock", "")
	}
	queue, err := openPatiently[process](ctx, c, lockKind)
	if err != nil {
		return nil, err
	}
	return &Mutex{queue: queue, prefix: strings.ToLower(name) + "/", ttl: ttl}, nil
}

// Lock waits for the lock, and returns a session that lasts as long as it is held. Close the session to release the lock. Writes with the
// session's context are fenced, and its Revision rises from each holder to the next. The lock is not reentrant.
//
// ctx limits only the wait. While no manager can be reached, Lock keeps trying. If that takes longer than the time to live, it joins the
// queue again at the end. When Lock fails, it has left the queue, unless the error is errkind.UnknownOutcome: its place then expires.
func (m *Mutex) Lock(ctx context.Context) (*Session, error) {
	if err := checkSession(ctx, m.ttl); err != nil {
		return nil, err
	}
	for {
		place, err := m.join(ctx)
		if err != nil {
			return nil, err
		}
		err = m.awaitTurn(ctx, place)
		if err == nil {
			return place, nil
		}
		errLeave := place.Close()
		switch {
		case errors.Is(err, place.fence) && ctx.Err() == nil: // the place has expired, or will
		case errLeave != nil:
			return nil, errMayBeHeld("the place in the lock's queue", err)
		default:
			return nil, err
		}
	}
}

// join adds an item to the end of the queue.
func (m *Mutex) join(ctx context.Context) (*Session, error) {
	r, err := m.queue.encode(Item[process]{Name: m.prefix + id.New(), TTL: m.ttl, Value: thisProcess()})
	if err != nil {
		return nil, err
	}
	l := &lease{c: m.queue.c, item: r, ttl: m.ttl}
	err = l.acquire(ctx)
	if errkind.Is(err, errkind.NotFound) { // a restored cluster may lack the table
		if _, err = openPatiently[process](ctx, m.queue.c, lockKind); err == nil {
			err = l.acquire(ctx)
		}
	}
	if err != nil {
		return nil, err
	}
	return l.start(context.WithoutCancel(ctx)), nil
}

// awaitTurn returns once no item in the queue is older than that of a session. Items are never added ahead of others, so that lasts.
func (m *Mutex) awaitTurn(parent context.Context, place *Session) error {
	ctx, cancel := context.WithCancel(latest(parent))
	defer cancel()
	defer context.AfterFunc(place.ctx, cancel)()
	q := queuePlace{c: m.queue.c, place: place, prefix: m.prefix, seen: place.revision, ahead: m.queue.selector("")}
	q.ahead.NamePrefixes = []string{m.prefix}
	for {
		var next string
		err := keepTrying(ctx, func() (err error) {
			next, err = q.look(ctx)
			return err
		})
		if err == nil && next != "" {
			err = q.awaitRemoval(ctx, next)
		}
		switch {
		case place.ctx.Err() != nil:
			return place.fence.refusal()
		case err != nil && parent.Err() != nil:
			return gaveUp(parent, "gave up waiting for the lock"+q.describeHolder(parent))
		case err != nil && !errkind.Is(err, errkind.OutOfRange), err == nil && next == "":
			return err
		}
	}
}

// queuePlace is what a waiter knows of the queue.
type queuePlace struct {
	c      *client.Client
	place  *Session
	prefix string
	seen   uint64            // revision
	ahead  holdfast.Selector // selects the waiter's own item, and at least all that are ahead of it
}

// look returns the ID of the item that is directly ahead, or "" if there is none.
func (q *queuePlace) look(ctx context.Context) (next string, err error) {
	var ids []string
	var newest uint64
	request := &holdfast.ListRequest{Kind: resources, Selector: q.ahead, KeysOnly: true, Limit: noLimit}
	// Any state from the creation of the own item on will do: one that is behind only shows too many items.
	seen, err := list(client.ReadAtLeast(ctx, q.seen), q.c, request, func(r *api.Resource) bool {
		created := r.Meta.CreatedVersion.Index
		if created > q.place.revision || q.isOfLongerName(r) {
			return true
		}
		ids = append(ids, r.ID)
		if r.ID != q.place.ID() && created >= newest {
			next, newest = r.ID, created
		}
		return true
	})
	switch {
	case err != nil:
		return "", err
	case !slices.Contains(ids, q.place.ID()) || q.place.fence.isInherited(q.c):
		return "", q.place.fence.refusal()
	}
	q.seen = seen
	if len(ids) <= maxSelectedIDs {
		q.ahead.NamePrefixes, q.ahead.IDs = nil, ids
	}
	return next, nil
}

// isOfLongerName reports whether an item belongs to another lock, whose name begins with this lock's name and a slash.
func (q *queuePlace) isOfLongerName(r *api.Resource) bool {
	return strings.Contains(strings.TrimPrefix(strings.ToLower(r.Annotations.Name), q.prefix), "/")
}

// holderPatience is how long a waiter whose deadline has passed may take to find out who holds the lock.
const holderPatience = time.Second

// describeHolder returns the end of a sentence about the lock, or "" if its holder is not known. ctx has ended. A caller who has canceled
// it wants no delay, and gets "".
func (q *queuePlace) describeHolder(ctx context.Context) string {
	if !errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return ""
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), holderPatience)
	defer cancel()

	var holder *api.Resource
	oldest := q.place.revision
	request := &holdfast.ListRequest{Kind: resources, Selector: q.ahead, Limit: noLimit}
	_, err := list(client.ReadAtLeast(ctx, q.seen), q.c, request, func(r *api.Resource) bool {
		if created := r.Meta.CreatedVersion.Index; created < oldest && !q.isOfLongerName(r) {
			holder, oldest = r, created
		}
		return true
	})
	if err != nil || holder == nil {
		return ""
	}

	item, err := codec[process]{kind: lockKind}.decode(holder)
	if err != nil || item.Value.Host == "" {
		return ""
	}
	return fmt.Sprintf(", which process %d on %s holds", item.Value.PID, item.Value.Host)
}

// maxSelectedIDs is the length of a queue up to which a waiter asks for the items ahead of it by their IDs.
const maxSelectedIDs = 200

// awaitRemoval returns when an item, or the waiter's own, is removed.
func (q *queuePlace) awaitRemoval(ctx context.Context, id string) error {
	opts := client.WatchOptions{
		Kinds: []holdfast.Kind{resources}, Actions: []holdfast.Action{holdfast.Action_ACTION_REMOVE},
		Selector: holdfast.Selector{Where: q.ahead.Where, IDs: []string{id, q.place.ID()}}, Start: client.After(q.seen),
	}
	for e, err := range watchPatiently(ctx, q.c, opts) {
		if err != nil || e.Type == client.Changed {
			q.seen = max(q.seen, e.Revision)
			return err
		}
	}
	return nil
}
