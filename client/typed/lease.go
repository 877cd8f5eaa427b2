package typed

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/id"
	"holdfast/internal/kinds"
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

	fence   fence
	created uint64    // revision that created the item
	renewed time.Time // when the last confirmed renewal was sent
}

// acquire creates the item. When it succeeds, most of the time to live is left.
func (l *lease) acquire(ctx context.Context) error {
	for {
		l.item.ID = id.New() // so that the item can be found and removed even if the answer is lost
		mayExist, err := l.create(ctx)
		if err == nil && time.Since(l.renewed) < l.ttl/renewalsPerTTL {
			return nil
		}
		if err == nil { // the answer came late
			err = keepTrying(ctx, func() error { return l.renewOnce(ctx) })
		}
		if err == nil || !mayExist {
			return err
		}
		if l.release(ctx) != nil {
			return &errkind.Error{Kind: errkind.UnknownOutcome, Msg: "the session's item may exist until it expires: " + err.Error(), Err: err}
		}
		if isLostAlready := errkind.Is(err, errkind.NotFound) || errors.Is(err, l.fence); !isLostAlready {
			return err
		}
	}
}

// create stores the item. mayExist is false if no attempt can have been committed.
func (l *lease) create(ctx context.Context) (mayExist bool, err error) {
	var stored *api.Resource
	l.renewed = time.Now() // no attempt is sent earlier
	err = keepTrying(ctx, func() error {
		created, err := commit(ctx, l.c, nil, create(l.item))
		if err == nil {
			stored, mayExist = created[0].GetResource(), true
			return nil
		}
		mayExist = mayExist || errkind.Is(err, errkind.UnknownOutcome)
		if !mayExist || !errkind.Is(err, errkind.Exists) {
			return err
		}
		found, _, errRead := lookUp(latest(ctx), l.c, keyFor(l.item))
		if isOwn := found.GetID() == l.item.ID; !isOwn {
			return cmp.Or(errRead, err)
		}
		stored = found
		return nil
	})
	if err != nil {
		return mayExist, err
	}
	l.fence, l.created = fence{id: stored.ID}, stored.Meta.CreatedVersion.Index
	if l.isLeadership {
		l.fence.version = l.created
	}
	return true, nil
}

// keepAlive renews the item. It returns when ctx ends, or when the fence no longer holds or the item may have expired.
func (l *lease) keepAlive(ctx context.Context) {
	for {
		valid, cancel := context.WithDeadline(ctx, l.renewed.Add(l.ttl))
		lost := !pause(valid, time.Until(l.renewed.Add(l.ttl/renewalsPerTTL))) || !l.renew(valid)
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
		if !mayPass || !pause(ctx, min(retryPause, l.ttl/10)) {
			return err == nil
		}
	}
}

func (l *lease) renewOnce(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, l.ttl/renewalsPerTTL) // a manager that hangs must not use up the whole time
	defer cancel()
	sent := time.Now()
	reply, err := l.c.Expiry().Renew(ctx, &holdfast.RenewRequest{ID: l.item.ID})
	if err != nil {
		return err
	}
	if !l.fence.admits(reply.Version) {
		return l.fence.refusal()
	}
	l.renewed = sent
	l.ttl, err = types.DurationFromProto(reply.TTL) // an update may have changed it
	return err
}

// release removes the item, even if ctx has ended, and waits until the cluster has removed the items that belong to it.
func (l *lease) release(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(latest(ctx)), closeTimeout)
	defer cancel()
	request, message := &holdfast.TxnRequest{Operations: []*holdfast.Operation{remove(l.item)}, KeysOnly: true}, "the session was closed"
	if l.isLeadership {
		message = "resigned"
	}
	_, err := l.c.Objects().Txn(client.WithMessage(ctx, message), request)
	if err != nil && !errkind.Is(err, errkind.NotFound) {
		return err
	}
	return l.awaitRemovals(ctx)
}

func (l *lease) awaitRemovals(ctx context.Context) error {
	members := holdfast.Selector{Where: "." + kinds.FieldSession + "=" + l.item.ID}
	for {
		left, err := l.c.Objects().List(ctx, &holdfast.ListRequest{Kind: resources, Selector: members, CountOnly: true})
		switch {
		case errkind.Is(err, errkind.Invalid): // a manager of an earlier release, so no item can belong to a session
			return nil
		case err != nil || left.Remaining == 0:
			return err
		case !pause(ctx, removalPause):
			return ended(ctx, "the session has ended, but the cluster is still removing its items")
		}
	}
}
