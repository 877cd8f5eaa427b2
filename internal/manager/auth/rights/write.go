package rights

import (
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// The checks in this file come before a write. The check of the changes would refuse the same, but without these a write that fails for
// another reason, or that changes nothing, could reveal something about an object.

func (r *Rights) deploys(stack string) bool { return slices.Contains(r.scope.Stacks, stack) }

// Owns reports whether an object belongs to a stack that the caller may deploy. It is the one check for every object that a request
// reaches through an ID or a name.
func (r *Rights) Owns(object *api.Annotations) bool {
	return r == nil || r.deploys(object.Labels[kinds.StackLabel])
}

// CheckStack refuses a stack that the caller may not deploy.
func (r *Rights) CheckStack(name string) error {
	if r == nil || r.deploys(name) {
		return nil
	}
	return r.lacks("deploy the stack %.100s", name)
}

// CheckTable refuses to write a kind of object of which the caller may write none.
func (r *Rights) CheckTable(t *store.AnyTable) error {
	if r == nil || isForPrograms(t) || t.Kind() == holdfast.Kind_KIND_SERVICE && len(r.scope.Stacks) > 0 {
		return nil
	}
	return r.lacks("change %ss", t.Noun())
}

// CheckHistory refuses a deployment that is to keep fewer releases than it must. 0 is the default.
func (r *Rights) CheckHistory(keep uint32) error {
	if r == nil || keep == 0 || keep >= KeptReleases {
		return nil
	}
	return r.lacks("keep fewer than %d releases", KeptReleases).WithHint("leave out --history")
}

// CheckInStack refuses to update an object outside of the caller's stacks. docker stack deploy also updates the secrets and configs that
// have not changed.
func (r *Rights) CheckInStack(tx store.ReadTx, t *store.AnyTable, id string) error {
	if r == nil {
		return nil
	}
	if o := t.Get(tx, id); o != nil && !r.Owns(o.Annotated()) {
		return r.lacks("change the %s %.100s", t.Noun(), o.Annotated().Name)
	}
	return nil
}

// CheckUpdate is CheckWrite for a stored object. An extension can only be created.
func (r *Rights) CheckUpdate(o state.Object) error {
	if e, ok := o.(*api.Extension); ok && r != nil {
		return r.lacks("change or remove the extension %s", e.Annotations.Name)
	}
	return r.CheckWrite(o)
}

// CheckWrite refuses an object that the caller may not write in any way. The error names the object.
func (r *Rights) CheckWrite(o state.Object) error {
	if r == nil {
		return nil
	}
	switch o := o.(type) {
	case *api.Resource:
		if !r.covers(o.Kind, o.Annotations.Name, true) {
			return r.lacks("write %.400s", kinds.QualifiedName(o.Kind, o.Annotations.Name))
		}
	case *api.Extension:
		if len(r.prefixes(o.Annotations.Name, true)) == 0 {
			return r.lacks("write the kind %.100s", o.Annotations.Name)
		}
		if o.Schema != nil && !r.covers(o.Annotations.Name, "", true) { // it would also bind the resources of others
			return r.lacks("set the schema of the whole kind %.100s", o.Annotations.Name)
		}
		if len(o.IndexedLabels) > 0 && !r.covers(o.Annotations.Name, "", true) {
			return r.lacks("index the labels of the whole kind %.100s", o.Annotations.Name)
		}
		if o.MaxVersions > 0 && !r.covers(o.Annotations.Name, "", true) {
			return r.lacks("limit the versions of the whole kind %.100s", o.Annotations.Name)
		}
	case *api.Service:
		if !r.Owns(&o.Spec.Annotations) {
			return r.lacks("change the service %.100s", o.Spec.Annotations.Name)
		}
	default:
		return r.lacks("change %ss", store.KindOf(o).Noun)
	}
	return nil
}

// CheckOwners refuses to set, change or drop the owner of a resource unless the caller may write the old and the new owner. It checks only
// their names, so the error does not show whether they exist. The objects may be nil, or of other kinds.
func (r *Rights) CheckOwners(old, now state.Object) error {
	before, _ := old.(*api.Resource)
	after, _ := now.(*api.Resource)
	if r == nil || after == nil || strings.EqualFold(before.GetOwner(), after.Owner) {
		return nil
	}

	for _, owner := range []string{before.GetOwner(), after.Owner} {
		kind, name, isQualified := strings.Cut(owner, "/") // the rules refuse any other name
		if isQualified && !r.covers(kind, name, true) {
			return r.lacks("write the owner %.400s", owner)
		}
	}
	return nil
}
