package stackapi

import (
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/manager/state/store"
)

// A rotation changes a secret or config in the cluster, but not in the files. Deploying these files again must not bring back a password
// that was rotated away. So the rotated data stays until the files have other data than in the last deployment.

// rotations describes how a request meets the secrets or configs that were rotated since the last deployment.
type rotations struct {
	// replaced has the objects with the request's data, whose successors stay. The release lists them, so that they outlast the history,
	// and the next deployment can compare with them.
	replaced []api.Release_Object
	// successors has the IDs of the objects that stay in their place.
	successors []string
	// kept and undone are as in DeployResponse.
	kept, undone []string
}

// withRotations returns the wanted objects, with the rotated ones in place of those that are as in the last deployment. last lists the
// objects of that deployment.
func (k kind[T, S]) withRotations(tx store.ReadTx, stack string, last []api.Release_Object, want wanted[S]) (wanted[S], rotations) {
	var zero T
	var found rotations
	want.items = slices.Clone(want.items)
	for i := range want.items {
		it := &want.items[i]
		deployedID, present := requestedID(last, it.name), k.named(tx, objectName(it.name))
		isRotated := deployedID != "" && present != zero && present.GetID() != deployedID && k.belongsTo(stack, present)
		if !isRotated || k.hasDataOf(present, it) {
			continue
		}

		switch deployed := k.table.Get(tx, deployedID); {
		case deployed == zero:
			found.undone = append(found.undone, k.table.Noun()+" "+it.name)
		case k.hasDataOf(deployed, it) && k.withoutData(k.spec(present)).Equal(k.withoutData(k.spec(deployed))):
			found.kept = append(found.kept, k.table.Noun()+" "+it.name)
			found.replaced = append(found.replaced, api.Release_Object{ID: deployedID, ObjectName: it.name})
			found.successors = append(found.successors, present.GetID())
			it.staged, *k.data.data(&it.spec) = present.GetID(), nil
		}
	}
	return want, found
}

// hasDataOf reports whether an item asks for a stored object, apart from its name and labels.
func (k kind[T, S]) hasDataOf(o T, it *item[S]) bool {
	if it.staged != "" {
		return it.staged == o.GetID()
	}
	return k.wrap(k.withoutNames(k.spec(o))).Equal(k.wrap(k.withoutNames(&it.spec)))
}

// requestedID returns the ID of the object with the data that a release's request had under a name, or "".
func requestedID(used []api.Release_Object, name string) (id string) {
	for _, o := range used {
		switch {
		case o.Name == "" && strings.EqualFold(o.ObjectName, name):
			return o.ID
		case strings.EqualFold(o.Name, name):
			id = o.ID
		}
	}
	return id
}

// isReplaced reports whether a release lists an object only because a rotation has replaced it.
func isReplaced(r *api.Release, id string) bool {
	used := slices.Concat(r.Secrets, r.Configs)
	return slices.ContainsFunc(used, func(o api.Release_Object) bool {
		hasItsName := func(other api.Release_Object) bool { return strings.EqualFold(other.Name, o.ObjectName) }
		return o.ID == id && o.Name == "" && slices.ContainsFunc(used, hasItsName)
	})
}

// lastDeployment returns the release whose files the stack has now, or nil. A rollback stands for the release that it returns to, and
// Docker's clients cannot deploy new data.
func (rs releases) lastDeployment() *api.Release {
	r := rs.deployed()
	for r != nil && (r.Recorded || r.RollbackOf != 0) {
		earlier := r.Number - 1
		if r.RollbackOf != 0 {
			earlier = r.RollbackOf
		}
		if rs.find(earlier) == nil { // the history has ended, so this one is the best that is known
			break
		}
		r = rs.find(earlier)
	}
	return r
}

// withRotations returns a copy of a plan that keeps the rotated secrets and configs.
func (p *plan) withRotations(tx store.ReadTx, all releases) *plan {
	last, next := all.lastDeployment(), *p
	next.secrets, next.rotatedSecrets = secrets().withRotations(tx, p.stack, last.GetSecrets(), p.secrets)
	next.configs, next.rotatedConfigs = configs().withRotations(tx, p.stack, last.GetConfigs(), p.configs)
	return &next
}
