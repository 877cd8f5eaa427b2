package store

import (
	"cmp"
	"slices"
	"strings"

	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
)

// hit is an object of an overlay that matches a search. An object of the past is decoded only when the reader gets to it, because a
// reader often stops after a few.
type hit struct {
	value   string // in the index
	id      string
	version uint64

	object state.Object // nil if it is not decoded
	data   []byte
}

// hitOf returns the hit for a decoded object. ok is false if the object does not match.
func hitOf(x *field, o state.Object, value string, prefix bool) (h hit, ok bool) {
	h = hit{id: o.GetID(), version: o.GetMeta().Version.Index, object: o}
	h.value, ok = match(x, o, value, prefix)
	return h, ok
}

// encodedHit is like hitOf, for an encoded object. It decodes the object only if the index needs that, and does not keep the result.
func (t *AnyTable) encodedHit(x *field, r record, value string, prefix bool) (h hit, ok bool) {
	h = hit{id: r.id, version: r.version, data: r.data}
	switch {
	case x.Name == indexID:
		h.value = r.id
	case x == t.derived:
		h.value = t.objects.derivedValue(r)
	case x.Name == kinds.FieldName && (t.config.Kind.UniqueNames || t.derived != nil): // name cannot read every kind
		h.value = strings.ToLower(string(t.objects.name(r.data)))
		if h.value == "" {
			return h, false
		}
	default:
		h.value, ok = match(x, t.objects.decode(r), value, prefix)
		return h, ok
	}
	return h, h.value == value || prefix && strings.HasPrefix(h.value, value)
}

func (h hit) decoded(t *AnyTable) state.Object {
	if h.object != nil {
		return h.object
	}
	return t.objects.decode(record{id: h.id, data: h.data, version: h.version})
}

// compareHits compares two hits by their position in an index.
func compareHits(a, b hit) int { return cmp.Or(cmp.Compare(a.value, b.value), cmp.Compare(a.id, b.id)) }

// isBefore reports whether a hit comes before another object that matches the same search.
func (h hit) isBefore(x *field, o state.Object, value string, prefix bool) bool {
	other, _ := match(x, o, value, prefix)
	return compareHits(h, hit{value: other, id: o.GetID()}) < 0
}

func sortHits(found []hit) []hit {
	slices.SortFunc(found, compareHits)
	return found
}
