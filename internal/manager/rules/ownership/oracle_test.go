package ownership_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/kinds"
)

// world is the model of a cluster's resources. It uses none of the managers' rules or indexes.
type world struct {
	items    map[string]*api.Resource // by KIND/NAME
	previous map[string]*api.Resource // the last earlier version of each resource, by ID
}

func (w world) clone() world { return world{maps.Clone(w.items), maps.Clone(w.previous)} }

func (w world) keys() []string { return slices.Sorted(maps.Keys(w.items)) }

func (w world) byID(id string) *api.Resource {
	for _, r := range w.items {
		if r.ID == id {
			return r
		}
	}
	return nil
}

// chain returns a resource and its ancestors. It stops at a missing owner, and soon after the maximum length.
func (w world) chain(key string) (all []*api.Resource) {
	for r := w.items[key]; r != nil && len(all) <= maxChain; r = w.items[r.Owner] {
		all = append(all, r)
	}
	return all
}

// isDoomed reports whether a resource or one of its ancestors is marked.
func (w world) isDoomed(key string) bool { return slices.ContainsFunc(w.chain(key), kinds.IsDeleting) }

func (w world) hasChildren(key string) bool {
	for _, r := range w.items {
		if r.Owner == key {
			return true
		}
	}
	return false
}

// descendants returns the IDs of all resources below one.
func (w world) descendants(key string) (ids []string) {
	for other, r := range w.items {
		if slices.ContainsFunc(w.chain(other), func(above *api.Resource) bool { return above.Owner == key }) {
			ids = append(ids, r.ID)
		}
	}
	return ids
}

// String leaves out what the model does not predict: IDs, the meta, and the time of a mark.
func (w world) String() string {
	var lines []string
	for _, key := range w.keys() {
		lines = append(lines, summaryOf(w.items[key]))
	}
	return strings.Join(lines, "\n")
}

func summaryOf(r *api.Resource) string {
	return fmt.Sprintf("%s owner=%s finalizers=%v marked=%t ttl=%t session=%s value=%s",
		kinds.OwnerKey(r), r.Owner, r.Finalizers, kinds.IsDeleting(r), r.TTL != nil, r.SessionID, r.Payload.GetValue())
}

// describe returns the operations of a transaction on this world, for a failure's message.
func (w world) describe(operations []*holdfast.Operation) string {
	var all []string
	for _, o := range operations {
		switch op := o.Op.(type) {
		case *holdfast.Operation_Create:
			all = append(all, "create "+summaryOf(op.Create.GetResource()))
		case *holdfast.Operation_Update:
			all = append(all, "update "+summaryOf(op.Update.Object.GetResource()))
		case *holdfast.Operation_Remove:
			all = append(all, fmt.Sprintf("remove %s purge=%t", kinds.OwnerKey(w.byID(op.Remove.ID)), op.Remove.Purge))
		case *holdfast.Operation_Restore:
			all = append(all, "restore "+summaryOf(w.previous[op.Restore.ID]))
		}
	}
	return strings.Join(all, "; ")
}

// The model has its own copies of these values, so that a change of the product's is noticed.
const (
	maxChain = 8
	children = "children"
)

// predict returns the world after a client's transaction. It returns w and false if the transaction must be refused.
func (w world) predict(who client, operations []*holdfast.Operation) (_ world, isAccepted bool) {
	next := w.clone()
	for _, o := range operations {
		switch op := o.Op.(type) {
		case *holdfast.Operation_Create:
			isAccepted = next.create(who, op.Create.GetResource())
		case *holdfast.Operation_Update:
			isAccepted = next.update(who, op.Update.Object.GetResource())
		case *holdfast.Operation_Remove:
			isAccepted = next.remove(who, next.byID(op.Remove.ID), op.Remove.Purge)
		case *holdfast.Operation_Restore:
			isAccepted = next.restore(who, w.previous[op.Restore.ID])
		}
		if !isAccepted {
			return w, false
		}
	}
	return next, true
}

// mayWrite reports whether the client's scope covers a KIND/NAME, or the name is empty.
func (who client) mayWrite(key string) bool {
	return who.writes == "" || key == "" || strings.HasPrefix(key, who.writes+"/")
}

func (w world) create(who client, r *api.Resource) bool {
	setsNewFields := r.Owner != "" || len(r.Finalizers) > 0
	if who.isOlder && setsNewFields {
		return false
	}
	return w.items[kinds.OwnerKey(r)] == nil && w.put(who, nil, r)
}

// update expects that an older client has dropped the fields that it does not know.
func (w world) update(who client, r *api.Resource) bool {
	old := w.byID(r.ID)
	if who.isOlder {
		r = r.Copy()
		r.Owner, r.Finalizers, r.DeletedAt = old.Owner, old.Finalizers, old.DeletedAt
		r.TTL, r.SessionID = cmp.Or(r.TTL, old.TTL), cmp.Or(r.SessionID, old.SessionID)
	}
	return w.put(who, old, r)
}

func (w world) restore(who client, version *api.Resource) bool {
	if version == nil {
		return false
	}

	old, r := w.byID(version.ID), version.Copy()
	r.Finalizers, r.DeletedAt = old.GetFinalizers(), nil
	if old == nil {
		return w.items[kinds.OwnerKey(r)] == nil && w.put(who, nil, r)
	}
	r.Owner = old.Owner
	return !kinds.IsDeleting(old) && w.put(who, old, r)
}

func (w world) remove(who client, r *api.Resource, purges bool) bool {
	key := kinds.OwnerKey(r)
	staysMarked := kinds.IsDeleting(r) || len(r.Finalizers) > 0 || w.hasChildren(key)
	switch {
	case !who.mayWrite(key):
		return false
	case !staysMarked:
		delete(w.items, key)
	case purges, who.isOlder:
		return false
	case !kinds.IsDeleting(r):
		r = r.Copy()
		r.DeletedAt = &types.Timestamp{}
		if w.hasChildren(key) {
			r.Finalizers = append(r.Finalizers, children)
		}
		w.items[key] = r
	}
	return true
}

// put stores a resource if the rules allow that. old is nil for a new one.
func (w world) put(who client, old, r *api.Resource) bool {
	key := kinds.OwnerKey(r)
	isAllowed := who.mayWrite(key) && allowsFinalizers(old, r) && w.allowsExpiry(old, r) && w.allowsOwner(who, old, r)
	if isAllowed {
		w.items[key] = r
	}
	return isAllowed
}

func allowsFinalizers(old, r *api.Resource) bool {
	isNew := func(name string) bool { return !slices.Contains(old.GetFinalizers(), name) }
	keepsChildren := slices.Contains(old.GetFinalizers(), children) == slices.Contains(r.Finalizers, children)
	addsLate := kinds.IsDeleting(old) && slices.ContainsFunc(r.Finalizers, isNew)
	return keepsChildren && !addsLate && kinds.IsDeleting(old) == kinds.IsDeleting(r)
}

func (w world) allowsExpiry(old, r *api.Resource) bool {
	joins := r.SessionID != "" && r.SessionID != old.GetSessionID()
	if joins && w.byID(r.SessionID).GetTTL() == nil {
		return false
	}
	if kinds.Expires(r) {
		return len(r.Finalizers) == 0 && !kinds.IsDeleting(r) && !w.hasChildren(kinds.OwnerKey(r))
	}

	// A session with members cannot become permanent.
	isMember := func(other *api.Resource) bool { return other.SessionID == r.ID }
	return old.GetTTL() == nil || !slices.ContainsFunc(slices.Collect(maps.Values(w.items)), isMember)
}

func (w world) allowsOwner(who client, old, r *api.Resource) bool {
	key, owner := kinds.OwnerKey(r), w.items[r.Owner]
	switch {
	case r.Owner == old.GetOwner():
		return true
	case !who.mayWrite(r.Owner), !who.mayWrite(old.GetOwner()), w.isDoomed(key), w.isDoomed(r.Owner):
		return false
	case r.Owner == "":
		return true
	}
	return owner != nil && r.Owner != key && !kinds.Expires(owner) && !w.hasChildren(key) && len(w.chain(r.Owner)) < maxChain
}
