package rules

import (
	"fmt"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules/olderclient"
	"holdfast/internal/manager/rules/ownership"
	"holdfast/internal/manager/rules/validate"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/kinds"
	"holdfast/internal/wire"
	"holdfast/internal/wire/clusterformat"
	"holdfast/internal/wire/jsonvalue"
	"holdfast/manager/state/store"
)

// minTTL is the shortest time to live. A shorter one would pass while a client looks for a new leader.
const minTTL = time.Second

func createResource(tx *store.Tx, r *api.Resource) (_ *api.Resource, err error) {
	if wasRead := r.Meta.Version.Index != 0; wasRead {
		if r, err = kinds.AsCopy(r); err != nil {
			return nil, err
		}
	}
	if err := checkResource(tx, nil, r); err != nil {
		return nil, err
	}
	if err := olderclient.CheckOwnership(tx, nil, r); err != nil {
		return nil, err
	}
	return store.Resources.Create(tx, r)
}

func updateResource(tx *store.Tx, r *api.Resource) (*api.Resource, error) {
	old, err := get(tx, store.Resources, r.ID)
	if err != nil {
		return nil, err
	}
	return replaceResource(tx, old, olderclient.KeptResourceFields(tx, old, r))
}

func replaceResource(tx *store.Tx, old, r *api.Resource) (*api.Resource, error) {
	if now, was := r.Annotations.Name, old.Annotations.Name; now != was {
		return nil, errcode.ImmutableValue.At("annotations.name", was, now).On(store.Resources.Noun(), was)
	}
	if err := checkResource(tx, old, r); err != nil {
		return nil, err
	}
	if err := olderclient.CheckOwnership(tx, old, r); err != nil {
		return nil, err
	}
	return store.Resources.Update(tx, r)
}

func removeResource(tx *store.Tx, id string) (*api.Resource, error) {
	r, err := get(tx, store.Resources, id)
	if err != nil {
		return nil, err
	}

	// A caller that knows no finalizers takes success to mean that the resource is gone.
	if tx.CallerIsUndeclared() {
		if err := checkGoesAtOnce(tx, r, false); err != nil {
			return nil, err
		}
	}
	return ownership.Delete(tx, r)
}

// checkGoesAtOnce refuses a removal that would only mark a resource.
func checkGoesAtOnce(tx *store.Tx, r *api.Resource, purge bool) error {
	obstacle := ownership.Obstacle(tx, r)
	if obstacle == "" {
		return nil
	}

	name := kinds.QualifiedName(r.Kind, r.Annotations.Name)
	if purge {
		return errkind.New(errkind.Refused, "cannot be purged, because it %s", obstacle).On(store.Resources.Noun(), name).
			WithHint("only a resource without children and finalizers can be purged, before it is deleted")
	}
	return errkind.New(errkind.Refused, "cannot be removed at once, because it %s", obstacle).On(store.Resources.Noun(), name).
		WithHint("delete it through Objects.Txn, and send the header %s: %d", wire.Format, clusterformat.Oldest)
}

// restoreResource gives a resource the spec of an earlier version. Finalizers stand for present cleanups, so it never brings any back.
func restoreResource(tx *store.Tx, version *api.Resource) (*api.Resource, error) {
	old, next := store.Resources.Get(tx, version.ID), version.Copy()
	if kinds.IsDeleting(old) {
		return nil, errkind.New(errkind.Refused, "is being deleted").
			On(store.Resources.Noun(), kinds.QualifiedName(old.Kind, old.Annotations.Name)).WithHint("restore it once it is gone")
	}

	next.Finalizers, next.DeletedAt = old.GetFinalizers(), nil
	if old != nil {
		next.Meta, next.Status, next.Owner = old.Meta, old.Status, old.Owner
		return replaceResource(tx, old, next) // the version is complete, whichever fields the caller knows
	}

	next.Meta = api.Meta{}
	if err := checkResource(tx, nil, next); err != nil {
		return nil, err
	}
	return store.Resources.Create(tx, next)
}

// checkResource checks a resource that is to be written. old is nil for a new one.
func checkResource(tx *store.Tx, old, r *api.Resource) error {
	var before kinds.Object
	if old != nil {
		before = old
	}
	return errkind.Naming(validate.First(
		func() error { return validate.Annotations("annotations", &r.Annotations, validate.ResourceName()) },
		func() error { return store.Resources.Describe().Check(view{tx}, before, r) },
		func() error { return checkJSONSize(r) },
		func() error { return checkJSON("payload", old.GetPayload(), r.Payload) },
		func() error { return checkJSON("status", old.GetStatus(), r.Status) },
		func() error { return checkTTL(r.TTL) },
		func() error { return checkFormat(tx, r) },
		func() error { return checkSession(tx, old, r) },
		func() error { return checkStillExpires(tx, old, r) },
		func() error { return ownership.Check(tx, old, r) },
		func() error { return checkValue(tx, old, r) },
	), store.Resources.Noun(), r.Annotations.Name)
}

func checkJSONSize(r *api.Resource) error {
	size := 0
	for _, a := range []*types.Any{r.Payload, r.Status} {
		if jsonvalue.Is(a) {
			size += len(a.Value)
		}
	}
	if size <= jsonvalue.MaxBytes {
		return nil
	}
	return &errkind.Error{
		Kind: errkind.Limit, Field: "payload", Max: fmt.Sprintf("%d bytes", jsonvalue.MaxBytes),
		Msg:  fmt.Sprintf("the value and the status have %d bytes of JSON, at most %d are allowed", size, jsonvalue.MaxBytes),
		Hint: "split the data into several resources",
	}
}

// checkJSON checks a value that is marked as JSON, unless it is stored already.
func checkJSON(path string, stored, a *types.Any) error {
	if !jsonvalue.Is(a) || a.Equal(stored) {
		return nil
	}
	return jsonvalue.Check(path, a.Value)
}

func checkTTL(d *types.Duration) error {
	ttl, err := validate.ParseDuration("ttl", d)
	if err == nil && d != nil && ttl < minTTL {
		return errcode.TooShort.At("ttl", ttl, minTTL).WithHint("leave it out for a resource that does not expire")
	}
	return err
}

// checkSession checks the session that a resource joins. A resource whose session has just ended can be changed until it is removed.
func checkSession(tx *store.Tx, old, r *api.Resource) error {
	if r.SessionID == "" || r.SessionID == old.GetSessionID() {
		return nil
	}
	switch session := store.Resources.Get(tx, r.SessionID); {
	case session == nil, store.Resources.HasEnded(tx, r.SessionID):
		return SessionEnded(r.SessionID)
	case session.TTL == nil:
		return errkind.Field("session_id", "the resource %s is no session, because it has no time to live", r.SessionID)
	}
	return nil
}

// checkStillExpires refuses to make the item of a leadership or a session permanent. Its holder could no longer renew it, and neither the
// election nor the session's items would ever be free again.
func checkStillExpires(tx *store.Tx, old, r *api.Resource) error {
	if old.GetTTL() == nil || kinds.Expires(r) {
		return nil
	}

	members, err := store.Resources.Find(tx, store.ByField(kinds.FieldSession, r.ID))
	if err != nil {
		return err
	}
	isHeld := kinds.IsLeadership(old)
	for range members {
		isHeld = true
		break
	}

	if !isHeld {
		return nil
	}
	return &errkind.Error{
		Kind: errkind.Refused, Field: "ttl", Msg: "cannot be removed, because the item stands for a leadership or a session",
		Hint: "keep the time to live, or remove the item",
	}
}

// SessionEnded returns the error for a resource that joins a session which does not exist.
func SessionEnded(id string) error {
	return &errkind.Error{
		Kind: errkind.Refused, Field: "session_id", Msg: fmt.Sprintf("the session %s has ended, or has never existed", id),
		Hint: "start a new session",
	}
}
