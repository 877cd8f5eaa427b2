package typed

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/wire"
)

// Fences returns the preconditions that hold for as long as the sessions and leaderships in a context last. Tables add them to their
// writes. Add them to a call of Objects.Txn to fence changes of other objects, such as services.
func Fences(ctx context.Context) []*holdfast.Precondition { return fencesIn(ctx).preconditions() }

// fence is the item that stands for a session or a leadership. As an error, it says that the session or leadership has ended.
type fence struct {
	id      string
	item    key
	created uint64 // revision
	// version is the revision that the item of a leadership must keep. It is 0 for a session, whose item may change.
	version uint64
	// leadership is the session that a refusal ends. It is nil for a plain session, whose context ends at its next renewal.
	leadership *Session
	// isSubject is set if the item is that of a call of a Handler instead. It outlasts a restore, and its end is no loss.
	isSubject bool
}

func (f fence) Error() string {
	switch {
	case f.isSubject:
		return "was removed while it was being reconciled"
	case f.version != 0:
		return "this process is no longer the leader"
	}
	return "the session has ended"
}

// Is makes a fence match ErrLost.
func (f fence) Is(target error) bool { return target == ErrLost && !f.isSubject }

type lostError string

func (e lostError) Error() string { return string(e) }

// ErrLost matches, with errors.Is, the error of a write that a fence has stopped, and the cause of the context of a lost session.
const ErrLost lostError = "the session or leadership is lost"

func (f fence) refusal() error {
	if f.isSubject {
		return errkind.New(errkind.NotFound, "%v", f).On(f.item.kind, f.item.name)
	}
	return &errkind.Error{Kind: errkind.Refused, Msg: f.Error(), Err: f}
}

// breach returns the refusal of a fence that no longer holds. It ends the context of a leadership at once: the next renewal may be seconds
// away, and until then the former leader would continue to act on other systems.
func (f fence) breach() error {
	err := f.refusal()
	if f.leadership != nil {
		f.leadership.end(err)
	}
	return err
}

// admits reports whether the fence holds while its item exists with a version.
func (f fence) admits(version uint64) bool { return f.version == 0 || f.version == version }

// isInherited reports whether a client has learned that the cluster was restored since the item was created. The item may be in the backup,
// while later writes of its session are not.
func (f fence) isInherited(c *client.Client) bool {
	return wire.IsInherited(f.created, c.Incarnation())
}

type fences []fence

type fencesKey struct{}

func fencesIn(ctx context.Context) fences {
	all, _ := ctx.Value(fencesKey{}).(fences)
	return all
}

func withFences(ctx context.Context, more ...fence) context.Context {
	return context.WithValue(ctx, fencesKey{}, fencesIn(ctx).with(more))
}

// with returns the union of two sets of fences, and changes neither.
func (all fences) with(more fences) fences {
	for _, f := range more {
		if !slices.Contains(all, f) {
			all = append(slices.Clip(all), f)
		}
	}
	return all
}

func (all fences) preconditions() (preconditions []*holdfast.Precondition) {
	for _, f := range all {
		p := &holdfast.Precondition{Kind: resources, ID: f.id, Test: &holdfast.Precondition_Exists{Exists: true}, SameIncarnation: !f.isSubject}
		if f.version != 0 {
			p.Test = &holdfast.Precondition_Version{Version: f.version}
		}
		preconditions = append(preconditions, p)
	}
	return preconditions
}

// explain returns the refusal of a fence if err says that its precondition has failed, and otherwise err. The fences must be the first
// preconditions of the request. The ID in the error is not enough: a transaction that changes the item of a session can conflict on it.
func (all fences) explain(err error) error {
	e, ok := errors.AsType[*errkind.Error](err)
	if !ok || e.Kind != errkind.OutOfSequence {
		return err
	}
	for i, f := range all {
		if e.Field == fmt.Sprintf("preconditions[%d]", i) {
			return f.breach()
		}
	}
	return err
}

// withLoss makes an error match ErrLost if the call has failed because its context has ended with a lost session.
func withLoss(ctx context.Context, err error) error {
	cause := context.Cause(ctx)
	if !errkind.Is(err, errkind.Canceled) || !errors.Is(cause, ErrLost) {
		return err
	}
	return &errkind.Error{Kind: errkind.Canceled, Msg: cause.Error(), Err: errors.Join(err, cause)}
}

// confirm reads the items of the fences, and fails if a fence no longer holds.
func (all fences) confirm(ctx context.Context, c *client.Client) error {
	for _, f := range all {
		found, err := c.Objects().Get(ctx, &holdfast.GetRequest{Kind: resources, ID: f.id})
		switch {
		case errkind.Is(err, errkind.NotFound), f.isInherited(c), err == nil && !f.admits(found.Object.GetResource().Meta.Version.Index):
			return f.breach()
		case err != nil:
			return err
		}
	}
	return nil
}
