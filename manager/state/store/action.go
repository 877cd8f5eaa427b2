package store

import (
	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/state"
	"holdfast/manager/state/store/internal/batch"
	"holdfast/manager/state/store/internal/changelog"
	"holdfast/manager/state/store/internal/indexes"
	"holdfast/manager/state/store/internal/pipeline"
	"holdfast/manager/state/store/internal/records"
)

// StoreAction is one change of a changelist, as it goes through raft: a creation, update or removal, with the encoded object and the index
// keys that it gains and loses. So only the leader decodes objects to store them.
type StoreAction holdfast.ObjectChange

// storeActions turns a changelist into the actions that every member applies.
func (tx *Tx) storeActions(changelist []state.Change) []StoreAction {
	actions := make([]StoreAction, len(changelist))
	for i, c := range changelist {
		key := records.Key{Kind: c.Kind, ID: c.Object().GetID()}
		actions[i] = tableOf(c.Kind).storeAction(c, tx.ahead.At(key))
		actions[i].Purge = tx.purged[key]
		actions[i].MaxVersions = tx.maxVersions(c)
	}
	return actions
}

func (t *AnyTable) storeAction(c state.Change, now *pipeline.Object) StoreAction {
	was := indexes.ValuesIn(t.kept, c.Old)
	return StoreAction{
		Kind: t.Kind(), Action: c.Action(), ID: c.Object().GetID(), Object: now.Data,
		Added: indexes.Without(now.Values, was), Removed: indexes.Without(was, now.Values),
	}
}

// apply adds a committed action to a batch. One that does not fit the state is a bug or corruption, and fails with
// errkind.Internal.
func (c *StoreAction) apply(b *batch.Batch, revision uint64) (done changelog.Change, err error) {
	t := TableOf(c.Kind)
	if t == nil {
		return done, errkind.New(errkind.Internal, "a committed change has kind %d, which this version does not know", c.Kind)
	}
	done = changelog.Change{Table: t.objects, Old: b.Get(t.objects, c.ID)}
	create, remove := c.Action == api.StoreActionKind_STORE_ACTION_CREATE, c.Action == api.StoreActionKind_STORE_ACTION_REMOVE
	switch {
	case c.ID == "" || remove != (len(c.Object) == 0):
		return done, errkind.New(errkind.Internal, "a committed %v is not complete", c.Action).On(t.Noun(), c.ID)
	case create == done.Old.Exists():
		return done, errkind.New(errkind.Internal, "a committed %v does not fit the object's state", c.Action).On(t.Noun(), c.ID)
	}
	if !remove {
		done.New = records.Record{ID: c.ID, Data: c.Object, Version: revision}
	}
	b.Put(done, revision, c.Added, c.Removed)
	return done, nil
}

// newBatch returns an empty batch on top of the root, with room for some changes.
func (r *root) newBatch(changes int) batch.Batch {
	return batch.New(r.db, &r.directories, r.keys, r.usage, changes)
}
