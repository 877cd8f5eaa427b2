package httpapi

import (
	"cmp"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/internal/wire"
	"holdfast/internal/wire/jsonvalue"
)

// Reads and renewals need no body, but clients send what they have at hand, such as the item. This file accepts a body that only repeats
// what is true anyway. It refuses one that asks for something else, because the request would not do that.

// itemFields returns the fields of an item, as a GET returns them or a PUT takes them.
func itemFields() []string {
	return []string{"version", "ttl", "kind", "name", "value", "labels", "status", "session", "opaque", "meta", "owner", "finalizers"}
}

// refuseFields refuses the body of a route that has none, unless it repeats the URL, or is the item that is being read.
func (q *request) refuseFields(o object) error {
	readsItem := q.route.method == http.MethodGet && q.target.name != ""
	isItem := o["value"] != nil || o["opaque"] != nil
	for _, field := range slices.Sorted(maps.Keys(o)) {
		repeatsPath := (field == "kind" && q.target.kind != "") || (field == "name" && q.target.name != "")
		repeatsQuery := q.query.Has(field) && q.query.Get(field) == o.spelling(field)
		repeatsItem := readsItem && isItem && slices.Contains(itemFields(), field)
		if !repeatsPath && !repeatsQuery && !repeatsItem {
			return errUnknown("field", field, nil)
		}
	}
	return o.checkTarget(q.target)
}

// spelling returns the content of a string, or the JSON of any other value.
func (o object) spelling(field string) string {
	if text, err := o.text(field); err == nil {
		return text
	}
	return string(o[field])
}

// differsFrom reports whether a field is set to something other than some JSON.
func (o object) differsFrom(field string, stored json.RawMessage) bool {
	return o.isSet(field) && !jsonvalue.Same(jsonvalue.Wrap(o[field]), jsonvalue.Wrap(stored))
}

func errNotRenewable(field string) *errkind.Error {
	return errkind.Field(field, "differs from what is stored, and a renewal cannot change that")
}

// renewalBody is the body of a request that renews an item.
type renewalBody struct {
	object
	write // has the condition, the labels, the time to live, the owner and the finalizers
}

// changedField returns a field of the body that differs from the item, or "". It does not look at the status.
func (b *renewalBody) changedField(stored *api.Resource) string {
	switch {
	case b.ttl != nil && !b.ttl.Equal(stored.TTL):
		return "ttl"
	case b.differsFrom("value", stored.Payload.GetValue()):
		return "value"
	case !maps.Equal(b.applyLabels(stored.Annotations.Labels), stored.Annotations.Labels):
		return "labels"
	case b.isSet("session") && b.spelling("session") != stored.SessionID:
		return "session"
	case b.owner != nil && !strings.EqualFold(*b.owner, stored.Owner):
		return "owner"
	case b.finalizers != nil && !slices.Equal(*b.finalizers, stored.Finalizers):
		return "finalizers"
	}
	return ""
}

// isEarlierCopy reports whether the body is an earlier version of the same item, and differs from it at most in the status. Others write
// the status, which must not cost the holder its item. Only a leadership ends with any change.
func (b *renewalBody) isEarlierCopy(stored *api.Resource) bool {
	isEarlier := stored.Meta.CreatedVersion.Index <= b.version && b.version < stored.Meta.Version.Index
	hasAllLabels := len(b.labels) == len(stored.Annotations.Labels)
	return isEarlier && b.isSet("value") && hasAllLabels && b.changedField(stored) == "" && !kinds.IsLeadership(stored)
}

// accept fails unless the condition holds, and the body asks for no change. It drops the version and the status of an earlier copy.
func (b *renewalBody) accept(stored *api.Resource, incarnation uint64) error {
	hasEnded := kinds.MayBeFence(stored) && wire.IsInherited(b.version, incarnation)
	if b.isEarlierCopy(stored) && !hasEnded {
		b.version = 0
		delete(b.object, "status")
	}
	if err := b.check(b.write.target, stored); err != nil {
		return err
	}

	field := b.changedField(stored)
	if b.differsFrom("status", stored.Status.GetValue()) {
		field = cmp.Or(field, "status")
	}
	if field != "" {
		return errNotRenewable(field).WithHint("use a PATCH")
	}
	return nil
}

// checkSessionRenewal fails unless a body agrees with a session. It may be the request that has started the session, or its answer.
func checkSessionRenewal(o object, r *api.Resource) error {
	ttl, err := decodeTTL(o)
	if err != nil {
		return err
	}

	var holder object
	if o.isSet("value") {
		holder, _ = decodeAnyObject(r.Payload.GetValue()) // anything but an object publishes no value
	}

	switch {
	case ttl != nil && !ttl.Equal(r.TTL):
		return errNotRenewable("ttl")
	case o.isSet("id") && o.spelling("id") != r.ID:
		return errNotRenewable("id")
	case o.isSet("revision") && o.spelling("revision") != formatRevision(r.Meta.CreatedVersion.Index):
		return errNotRenewable("revision")
	case o.isSet("election") && !strings.EqualFold(o.spelling("election"), r.Annotations.Name):
		return errNotRenewable("election")
	case o.differsFrom("value", holder["value"]):
		return errNotRenewable("value")
	}
	return o.checkTarget(target{r.Kind, r.Annotations.Name})
}
