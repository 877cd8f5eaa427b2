package managerengine

import (
	"iter"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// names knows which object has which name in an engine's store. An engine checks names after each action, and drops the whole entry at a
// conflict. Holdfast's transactions and the differences between two states are only free of conflicts as a whole.
type names struct {
	holders map[uniqueName]state.Object
	of      map[objectKey]uniqueName
}

// uniqueName is a name in lower case, which only one object of a kind can have.
type uniqueName struct {
	kind holdfast.Kind
	name string
}

func namesOf(objects iter.Seq[state.Object]) names {
	n := names{holders: map[uniqueName]state.Object{}, of: map[objectKey]uniqueName{}}
	for o := range objects {
		n.take(o)
	}
	return n
}

// take notes the name of an object, and returns the object that had it until now, or nil.
func (n names) take(o state.Object) (former state.Object) {
	key := keyOf(o)
	if key.kind == holdfast.Kind_KIND_NODE { // hostnames may repeat
		return nil
	}
	name := uniqueName{key.kind, strings.ToLower(o.Annotated().Name)}
	former = n.holders[name]
	if former != nil {
		delete(n.of, keyOf(former))
	}
	n.holders[name], n.of[key] = o, name
	return former
}

// release notes that an object no longer has its name.
func (n names) release(o state.Object) {
	if name, has := n.of[keyOf(o)]; has {
		delete(n.holders, name)
		delete(n.of, keyOf(o))
	}
}

// withoutConflicts returns actions that an engine accepts. If an action needs a name that is still taken, the holder first gets a
// temporary name. A later action renames or removes the holder, since the names of the final state are unique.
func (n names) withoutConflicts(actions []api.StoreAction) (safe []api.StoreAction) {
	for _, a := range actions {
		n.release(a.Value())
		if a.Action != api.StoreActionKind_STORE_ACTION_REMOVE {
			if holder := n.take(a.Value()); holder != nil {
				moved := store.KindOf(holder).Copy(holder)
				moved.Annotated().Name += "." + moved.GetID()
				safe = append(safe, action(api.StoreActionKind_STORE_ACTION_UPDATE, moved))
			}
		}
		safe = append(safe, a)
	}
	return safe
}
