package query

import (
	"slices"
	"strings"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// Name is the name by which a request refers to an object. It ignores case.
type Name struct {
	ResourceKind string // if it is not empty, only resources of this kind have the name
	Name         string
	From         Viewpoint // if it is not nil, only the objects that it sees have the name
}

// Viewpoint is a caller who may not see all objects.
type Viewpoint interface {
	Sees(state.Object) bool
}

// String returns NAME or KIND/NAME.
func (n Name) String() string { return kinds.QualifiedName(n.ResourceKind, n.Name) }

// Check fails with errkind.Invalid if a kind of resource is set where it has no meaning.
func (n Name) Check(t *store.AnyTable) error {
	switch {
	case n.ResourceKind == "":
		return nil
	case t.Kind() != holdfast.Kind_KIND_RESOURCE:
		return errkind.Field("resource_kind", "is set, but %ss are not resources", t.Noun())
	case n.Name == "":
		return errkind.Field("resource_kind", "is set, but name is empty").WithHint("to select a kind of resource, use a selector with .kind")
	}
	return nil
}

// Matches reports whether an object has the name.
func (n Name) Matches(t *store.AnyTable, o state.Object) bool {
	return strings.EqualFold(t.Describe().Name(o), n.Name) && n.MatchesKind(o)
}

// MatchesKind reports whether an object is of the name's kind of resource, if it has one, and can be seen.
func (n Name) MatchesKind(o state.Object) bool {
	isVisible := n.From == nil || n.From.Sees(o)
	return isVisible && (n.ResourceKind == "" || strings.EqualFold(kinds.ResourceKind(o), n.ResourceKind))
}

// Get returns the object with the name. It fails as ByName does.
func (n Name) Get(tx store.ReadTx, t *store.AnyTable) (state.Object, error) {
	if n.Name == "" {
		return nil, errcode.Empty.At("name")
	}
	named, err := t.Find(tx, store.ByName(n.Name))
	if err != nil {
		return nil, err
	}
	var found []state.Object
	for o := range named {
		if n.Matches(t, o) {
			found = append(found, o)
		}
	}
	switch len(found) {
	case 0:
		return nil, notFound(t, n.String())
	case 1:
		return found[0], nil
	}
	if err := n.CheckOneKind(found); err != nil {
		return nil, err
	}
	var ids Names
	for _, o := range found {
		ids.Add(o.GetID())
	}
	return nil, errkind.Field("name", "is ambiguous: %d %ss have this name: %s", ids.Count(), t.Noun(), ids.String()).
		On(t.Noun(), n.String()).WithHint("use one of the IDs")
}

// CheckOneKind fails with errkind.Invalid if objects that have or had the name are resources of different kinds.
func (n Name) CheckOneKind(objects []state.Object) error {
	var all []string
	for _, o := range objects {
		all = append(all, strings.ToLower(kinds.ResourceKind(o)))
	}
	slices.Sort(all)
	all = slices.Compact(all)
	if len(all) <= 1 {
		return nil
	}
	var names Names
	for _, kind := range all {
		names.Add(kinds.QualifiedName(kind, n.Name))
	}
	return errkind.Field("name", "is ambiguous: %d kinds of resource have this name: %s", names.Count(), names.String()).
		On(store.Resources.Noun(), n.Name).WithHint("specify the kind as well: KIND/NAME for ctl, and resource_kind in a request")
}
