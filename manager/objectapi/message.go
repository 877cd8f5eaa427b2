package objectapi

import (
	"iter"

	"holdfast/api/holdfast"
	"holdfast/manager/query"
	"holdfast/manager/state/store"
)

// sent is an object in the form in which it is sent.
type sent struct {
	*holdfast.Object
	id   string
	size int
}

// find returns the objects of a list in the form in which they are sent, and the length of the list. It may return only the
// first limit objects, unless limit is 0. With keys, they have only their keys.
func find(tx store.ReadTx, list query.List, keys bool, limit int) (all iter.Seq[sent], total uint64, err error) {
	k := list.Table.Describe()
	if !keys {
		if encoded, total, ok := list.Encoded(tx, limit); ok {
			return func(yield func(sent) bool) {
				for o := range encoded {
					one := sent{query.Encoded(k.Number, o.Data), o.ID, len(o.Data)}
					if !k.Public(o.Data) {
						public := query.Redact(list.Table.Get(tx, o.ID))
						one = sent{query.Wrap(public), o.ID, public.Size()}
					}
					if !yield(one) {
						return
					}
				}
			}, total, nil
		}
	}
	found, total, err := list.Stream(tx, limit)
	return func(yield func(sent) bool) {
		for o := range found {
			if keys {
				o = k.Keys(o)
			}
			o = query.Redact(o)
			if !yield(sent{query.Wrap(o), o.GetID(), o.Size()}) {
				return
			}
		}
	}, total, err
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
