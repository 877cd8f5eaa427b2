package store

import (
	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/state"
)

// StoreAction is one change of a changelist, as it goes through raft: a creation, update or removal, with the encoded object and the index
// keys that it gains and loses. So only the leader decodes objects to store them.
type StoreAction holdfast.ObjectChange

// storeActions turns a changelist into the actions that every member applies.
func (tx *Tx) storeActions(changelist []state.Change) []StoreAction {
	actions := make([]StoreAction, len(changelist))
	for i, c := range changelist {
		key := objectKey{c.Kind, c.Object().GetID()}
		actions[i] = tableOf(c.Kind).storeAction(c, tx.ahead.at(key))
		actions[i].Purge = tx.purged[key]
	}
	return actions
}

func (t *AnyTable) storeAction(c state.Change, now *newer) StoreAction {
	was := valuesIn(t.kept, c.Old)
	return StoreAction{
		Kind: t.Kind(), Action: c.Action(), ID: c.Object().GetID(), Object: now.data,
		Added: without(now.values, was), Removed: without(was, now.values),
	}
}

// apply adds a committed action to a batch. One that does not fit the state is a bug or corruption, and fails with
// errkind.Internal.
func (c *StoreAction) apply(b *batch, revision uint64) (done change, err error) {
	t := TableOf(c.Kind)
	if t == nil {
		return done, errkind.New(errkind.Internal, "a committed change has kind %d, which this version does not know", c.Kind)
	}
	done = change{table: t.objects, old: b.get(t.objects, c.ID)}
	create, remove := c.Action == api.StoreActionKind_STORE_ACTION_CREATE, c.Action == api.StoreActionKind_STORE_ACTION_REMOVE
	switch {
	case c.ID == "" || remove != (len(c.Object) == 0):
		return done, errkind.New(errkind.Internal, "a committed %v is not complete", c.Action).On(t.Noun(), c.ID)
	case create == done.old.exists():
		return done, errkind.New(errkind.Internal, "a committed %v does not fit the object's state", c.Action).On(t.Noun(), c.ID)
	}
	if !remove {
		done.now = record{id: c.ID, data: c.Object, version: revision}
	}
	b.put(done, revision, c.Added, c.Removed)
	return done, nil
}
