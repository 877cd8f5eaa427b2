package typed

import (
	"context"
	"errors"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/host/sleep"
	"holdfast/internal/model/id"
	"holdfast/internal/model/kinds"
)

const (
	// renewalsPerTTL leaves a session two thirds of its time to live to find a manager that answers.
	renewalsPerTTL = 3
	// removalPause is the time between the checks whether the cluster has removed the items of a session.
	removalPause = 10 * time.Millisecond
)

// lease is the item that stands for a session. Only one goroutine uses it at a time.
type lease struct {
	c            *client.Client
	item         *api.Resource
	ttl          time.Duration
	isLeadership bool // any change of the item ends it

	fence   fence     // set once the item is known to have been created
	renewed time.Time // when the last confirmed renewal was sent
}

// acquire creates the item. When it succeeds, most of the time to live is left. When it fails, the item does not exist and never will,
// unless the error is errkind.UnknownOutcome.
func (l *lease) acquire(ctx context.Context) error {
	ctx = client.WithRequestID(ctx, "") // it may take several writes
	for {
		l.item.ID, l.fence = id.New(), fence{} // with an ID, the item can be found and removed even if the answer is lost
		mayArrive, err := l.create(ctx)
		if err == nil && time.Since(l.renewed) < l.ttl/renewalsPerTTL {
			return nil
		}
		wasCreated := err == nil
		if wasCreated { // the answer came late
			err = keepTrying(ctx, func() error { return l.renewOnce(ctx) })
		}
		if err == nil || !wasCreated && !mayArrive {
			return err
		}
		if wasRemoved, errRelease := l.release(ctx); errRelease != nil || !wasCreated && !wasRemoved {
			return errMayBeHeld("the session's item", err)
		}
		if isLostAlready := wasCreated && (errkind.Is(err, errkind.NotFound) || errors.Is(err, l.fence)); !isLostAlready {
			return err
		}
	}
}

// errMayBeHeld returns the error of a call that may have left something which keeps other processes waiting.
func errMayBeHeld(what string, cause error) error {
	return &errkind.Error{Kind: errkind.UnknownOutcome, Msg: what + " may exist until it expires: " + cause.Error(), Err: cause}
}

// create stores the item. If it fails, mayArrive says whether an attempt may have been committed, or still may be.
//
// A request can be delayed for any time. So each attempt requires that nothing has happened to the name since a revision before it. Once
// the name has been taken, by this process or another, no earlier attempt can succeed, not even after the name is free again.
func (l *lease) create(ctx context.Context) (mayArrive bool, err error) {
	l.renewed = time.Now() // no attempt is sent earlier
	err = keepTrying(ctx, func() error {
		for since := l.c.Revision(); ; {
			created, err := commit(ctx, l.c, []*holdfast.Precondition{l.untouchedSince(since)}, create(l.item))
			if err == nil {
				l.note(created[0].GetResource())
				return nil
			}
			mayArrive = mayArrive || errkind.Is(err, errkind.UnknownOutcome)
			isTaken := errkind.Is(err, errkind.Exists)
			if mayBeOwn := errkind.Is(err, errkind.OutOfSequence) || isTaken && mayArrive; !mayBeOwn {
				return err
			}
			found, revision, errRead := lookUp(latest(ctx), l.c, keyFor(l.item))
			switch {
			case errRead != nil:
				return errRead
			case found.GetID() == l.item.ID: // an earlier attempt has succeeded
				l.note(found)
				return nil
			case isTaken:
				mayArrive = false
				return err
			}
			since = revision
		}
	})
	return mayArrive, err
}

// untouchedSince returns the precondition that no item with the name was created, changed or removed after a revision.
func (l *lease) untouchedSince(revision uint64) *holdfast.Precondition {
	named := holdfast.Selector{Where: kinds.OfResourceKind(l.item.Kind, ""), Names: []string{l.item.Annotations.Name}}
	unchanged := &holdfast.Unchanged{Selector: named, Since: revision}
	return &holdfast.Precondition{Kind: resources, Test: &holdfast.Precondition_Unchanged{Unchanged: unchanged}}
}

// note makes the fence for the stored item.
func (l *lease) note(stored *api.Resource) {
	l.fence = fence{id: stored.ID, item: keyFor(l.item), created: stored.Meta.CreatedVersion.Index}
	if l.isLeadership {
		l.fence.version = l.fence.created
	}
}

// keepAlive renews the item. It returns when ctx ends, or when the fence no longer holds or the item may have expired.
func (l *lease) keepAlive(ctx context.Context) {
	for {
		valid, cancel := context.WithDeadline(ctx, l.renewed.Add(l.ttl))
		lost := !sleep.For(valid, time.Until(l.renewed.Add(l.ttl/renewalsPerTTL))) || !l.renew(valid)
		cancel()
		if lost {
			return
		}
	}
}

// renew reports whether the item was renewed before ctx ended.
func (l *lease) renew(ctx context.Context) bool {
	for {
		err := l.renewOnce(ctx)
		mayPass := isTemporary(err) || errkind.Is(err, errkind.NotAllowed) // the certificate may be replaced in time
		if !mayPass || !sleep.For(ctx, min(retryPause, l.ttl/10)) {
			return err == nil
		}
	}
}

func (l *lease) renewOnce(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, l.ttl/renewalsPerTTL) // a manager that hangs must not use up the whole time
	defer cancel()
	sent := time.Now()
	own := fences{l.fence}
	reply, err := l.c.Expiry().Renew(ctx, &holdfast.RenewRequest{ID: l.item.ID, Preconditions: own.preconditions()})
	if err != nil {
		return own.explain(err)
	}
	l.renewed = sent
	l.ttl, err = types.DurationFromProto(reply.TTL) // an update may have changed it
	return err
}

// release removes the item, even if ctx has ended, and waits until the cluster has removed the items that belong to it. wasRemoved is false
// if the item did not exist.
func (l *lease) release(ctx context.Context) (wasRemoved bool, err error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(latest(client.WithRequestID(ctx, ""))), closeTimeout)
	defer cancel()
	request, message := &holdfast.TxnRequest{Operations: []*holdfast.Operation{remove(l.item)}, KeysOnly: true}, "the session was closed"
	if l.isLeadership {
		message = "resigned"
	}
	reply, err := l.c.Objects().Txn(client.WithMessage(ctx, message), request)
	switch {
	case err == nil:
		return true, l.awaitRemovals(client.ReadAtLeast(ctx, reply.Revision))
	case errkind.Is(err, errkind.NotFound):
		return false, l.awaitRemovals(ctx)
	}
	return false, err
}

func (l *lease) awaitRemovals(ctx context.Context) error {
	members := holdfast.Selector{Where: "." + kinds.FieldSession + "=" + l.item.ID}
	for {
		left, err := l.c.Objects().List(ctx, &holdfast.ListRequest{Kind: resources, Selector: members, CountOnly: true})
		switch {
		case err != nil || left.Remaining == 0:
			return err
		case !sleep.For(ctx, removalPause):
			return gaveUp(ctx, "the session has ended, but the cluster is still removing its items")
		}
	}
}
