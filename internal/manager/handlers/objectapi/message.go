package objectapi

import (
	"iter"
	"slices"

	"holdfast/api/holdfast"
	"holdfast/internal/manager/server/query"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// sent is an object in the form in which it is sent.
type sent struct {
	*holdfast.Object
	id   string
	size int
}

// find returns the objects of a list in the form in which they are sent, and the length of the list. It may return only the first limit
// objects, unless limit is 0. Then the length may be a lower bound, if the request allows that.
func find(tx store.ReadTx, list query.List, r *holdfast.ListRequest, limit int) (all iter.Seq[sent], total uint64, err error) {
	if page, total, ok := list.Front(tx, limit, r.SkipCount); ok {
		return sendEncoded(tx, list.Table, slices.Values(page), r.KeysOnly), total, nil
	}
	if !r.KeysOnly {
		if encoded, total, ok := list.Encoded(tx, limit); ok {
			return sendEncoded(tx, list.Table, encoded, false), total, nil
		}
	}

	found, total, err := list.Stream(tx, limit)
	return func(yield func(sent) bool) {
		for o := range found {
			if !yield(sendDecoded(list.Table, o, r.KeysOnly)) {
				return
			}
		}
	}, total, err
}

// sendEncoded yields objects as they are stored, if they have nothing to leave out.
func sendEncoded(tx store.ReadTx, t *store.AnyTable, all iter.Seq[store.Encoded], keysOnly bool) iter.Seq[sent] {
	k := t.Describe()
	return func(yield func(sent) bool) {
		for o := range all {
			one := sent{query.Encoded(k.Number, o.Data), o.ID, len(o.Data)}
			if keysOnly || !k.Public(o.Data) {
				one = sendDecoded(t, t.Get(tx, o.ID), keysOnly)
			}
			if !yield(one) {
				return
			}
		}
	}
}

func sendDecoded(t *store.AnyTable, o state.Object, keysOnly bool) sent {
	if keysOnly {
		o = t.Describe().Keys(o)
	}
	o = query.Redact(o)
	return sent{query.Wrap(o), o.GetID(), o.Size()}
}

// message is a reply that is being filled with objects.
type message struct {
	limit, maxBytes int
	objects         []*holdfast.Object
	bytes           int
	last            string // ID of the last object
}

// add adds an object, unless the message is full. The first object always fits.
func (m *message) add(o sent) bool {
	if n := len(m.objects); n == m.limit || n > 0 && m.bytes+o.size > m.maxBytes {
		return false
	}
	m.objects = append(m.objects, o.Object)
	m.bytes += o.size
	m.last = o.id
	return true
}

// reply returns the message. left is the number of objects in the list that were not sent before it.
func (m *message) reply(revision, left uint64) *holdfast.ListResponse {
	resp := &holdfast.ListResponse{Objects: m.objects, Revision: revision, Remaining: left - uint64(len(m.objects))}
	if resp.Remaining > 0 {
		resp.Continue = query.Token{Revision: revision, After: m.last}.Encode()
	}
	return resp
}
