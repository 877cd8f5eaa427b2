package watchapi

import (
	"iter"

	"holdfast/api/holdfast"
	"holdfast/internal/manager/server/query"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// initial is the progress of sending the objects that exist when a watcher starts. It keeps no objects: each part is read from the store's
// history.
type initial struct {
	tables []query.Filter // kinds that are not completely sent yet
	after  string         // ID of the last object sent of the first kind
	// ids has the objects of the first kind that are still to be sent, if an index has found them. Searching again for each part would take
	// quadratic time.
	ids []string
}

// A message ends with the object that reaches one of these limits. A client that stops reading keeps several messages in memory.
const (
	maxChunk      = 1000
	maxChunkBytes = 100 << 10
)

// next returns the next objects at a revision. done reports that there are no more. It fails with errkind.OutOfRange
// if the revision was compacted meanwhile.
func (i *initial) next(s Store, revision uint64, mostBytes int) (found []*holdfast.Object, done bool, err error) {
	tx, err := s.At(revision)
	if err != nil {
		return nil, false, err
	}
	bytes := 0
	for len(i.tables) > 0 {
		rest, err := i.rest(tx)
		if err != nil {
			return nil, false, err
		}
		for o := range rest {
			if bytes > min(mostBytes, maxChunkBytes) || len(found) == maxChunk {
				return found, false, nil
			}
			i.after = o.GetID()
			object := query.Public(o)
			bytes += object.Size()
			found = append(found, object)
		}
		i.tables, i.after, i.ids = i.tables[1:], "", nil
	}
	return found, true, nil
}

// rest yields the objects of the first kind that are not sent yet, in the order of their IDs. An object at which the loop ends is yielded
// again the next time.
func (i *initial) rest(tx store.ReadTx) (_ iter.Seq[state.Object], err error) {
	f := i.tables[0]
	if f.By.All() {
		return f.After(tx, i.after), nil
	}
	if i.ids == nil {
		i.ids, err = query.List{Filter: f}.IDs(tx)
	}
	return func(yield func(state.Object) bool) {
		for len(i.ids) > 0 && yield(f.Table.Get(tx, i.ids[0])) {
			i.ids = i.ids[1:]
		}
	}, err
}
