package rights

import (
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// The checks in this file come before a write. The check of the changes would refuse the same, but without these a write that fails for
// another reason, or that changes nothing, could reveal something about an object.

func (r *Rights) deploys(stack string) bool { return slices.Contains(r.scope.Stacks, stack) }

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

// CheckService is CheckWrite for the service with an ID, if there is one.
func (r *Rights) CheckService(tx store.ReadTx, id string) error {
	if r == nil {
		return nil
	}
	if s := store.Services.Get(tx, id); s != nil {
		return r.CheckWrite(s)
	}
	return nil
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
	case *api.Service:
		if !r.deploys(o.Spec.Annotations.Labels[kinds.StackLabel]) {
			return r.lacks("change the service %.100s", o.Spec.Annotations.Name)
		}
	default:
		return r.lacks("change %ss", store.KindOf(o).Noun)
	}
	return nil
}
