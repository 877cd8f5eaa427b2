package watchapi

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/errcode"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// swarmEntry is one entry of SwarmKit's WatchRequest.
type swarmEntry struct {
	kind    *store.AnyTable
	action  api.WatchActionKind
	filters []func(state.Object) bool
	exact   []store.Value // values of which an object must have one; empty if no filter asks for exact values
}

func newSwarmEntries(from []*api.WatchRequest_WatchEntry) ([]swarmEntry, error) {
	if len(from) == 0 {
		return nil, errcode.Empty.At("entries").WithHint("add an entry for each kind of object to watch")
	}
	entries := make([]swarmEntry, len(from))
	for i, e := range from {
		path := fmt.Sprintf("entries[%d]", i)
		kind, err := kindOfName(path+".kind", e.GetKind())
		if err != nil {
			return nil, err
		}
		const all = api.WatchActionKind_WATCH_ACTION_CREATE | api.WatchActionKind_WATCH_ACTION_UPDATE |
			api.WatchActionKind_WATCH_ACTION_REMOVE
		if e.Action == 0 || e.Action&^all != 0 {
			return nil, errkind.Field(path+".action", "%d is not a sum of create (1), update (2) and remove (4)", e.Action)
		}
		entries[i] = swarmEntry{kind: kind, action: e.Action}
		for n, f := range e.Filters {
			matches, by, err := newSwarmFilter(fmt.Sprintf("%s.filters[%d]", path, n), kind, f)
			if err != nil {
				return nil, err
			}
			entries[i].filters = append(entries[i].filters, matches)
			if index, values, ok := by.Exact(); ok {
				entries[i].exact = []store.Value{{Kind: kind.Kind(), Index: index, Value: values[0]}}
			}
		}
	}
	return entries, nil
}

func kindOfName(path, name string) (*store.AnyTable, error) {
	for _, k := range store.Tables() {
		if k.Noun() == name && swarmObject(k.Describe().New()) != nil { // SwarmKit has no releases
			return k, nil
		}
	}
	return nil, errkind.Field(path, "%q is not a kind of object", name).WithHint("write kinds in lower case, for example: service")
}

// matches reports whether the entry selects a change.
func (e swarmEntry) matches(c state.Change, action api.WatchActionKind) bool {
	if c.Kind != e.kind.Kind() || e.action&action == 0 {
		return false
	}
	for _, f := range e.filters {
		if !f(c.Object()) {
			return false
		}
	}
	return true
}

// newSwarmFilter compiles a filter. It also returns the store's equivalent, if there is one. It fails with
// errkind.Invalid if the filter does not apply to the kind.
func newSwarmFilter(path string, k *store.AnyTable, s *api.SelectBy) (_ func(state.Object) bool, by store.By, _ error) {
	switch f := s.GetBy().(type) {
	case *api.SelectBy_ID:
		by = store.ByID(f.ID)
	case *api.SelectBy_IDPrefix:
		by = store.ByIDPrefix(f.IDPrefix)
	case *api.SelectBy_Name:
		by = store.ByName(f.Name)
	case *api.SelectBy_NamePrefix:
		by = store.ByNamePrefix(f.NamePrefix)
	case *api.SelectBy_ServiceID:
		by = store.ByServiceID(f.ServiceID)
	case *api.SelectBy_NodeID:
		by = store.ByNodeID(f.NodeID)
	case *api.SelectBy_Slot:
		by = store.BySlot(f.Slot.GetServiceID(), f.Slot.GetSlot())
	case *api.SelectBy_DesiredState:
		by = store.ByDesiredState(f.DesiredState)
	case *api.SelectBy_Role:
		by = store.ByRole(f.Role)
	case *api.SelectBy_Membership:
		by = store.ByMembership(f.Membership)
	case *api.SelectBy_ReferencedNetworkID:
		by = store.ByNetworkID(f.ReferencedNetworkID)
	case *api.SelectBy_ReferencedSecretID:
		by = store.BySecretID(f.ReferencedSecretID)
	case *api.SelectBy_ReferencedConfigID:
		by = store.ByConfigID(f.ReferencedConfigID)
	case *api.SelectBy_Kind:
		by = store.ByField("kind", strings.ToLower(f.Kind))
	case *api.SelectBy_Custom:
		matches, err := byCustom(path+".custom", k, f.Custom, func(have, want string) bool { return have == want })
		return matches, by, err
	case *api.SelectBy_CustomPrefix:
		matches, err := byCustom(path+".custom_prefix", k, f.CustomPrefix, strings.HasPrefix)
		return matches, by, err
	case nil:
		return nil, by, errcode.Empty.At(path)
	default:
		return nil, by, errkind.Field(path, "%ss cannot be selected by this filter", k.Noun())
	}
	if k.Check(by) != nil {
		return nil, by, errkind.Field(path, "%ss cannot be selected by this filter", k.Noun())
	}
	return query.Filter{Table: k, By: by}.Matches, by, nil
}

// byCustom returns a filter for an index entry in an object's annotations.
func byCustom(path string, k *store.AnyTable, s *api.SelectByCustom, same func(have, want string) bool,
) (func(state.Object) bool, error) {
	if s.GetKind() != "" && s.GetKind() != k.Noun() {
		return nil, errkind.Field(path+".kind", "is %q, but the entry watches %ss", s.GetKind(), k.Noun())
	}
	if s.GetIndex() == "" {
		return nil, errcode.Empty.At(path + ".index")
	}
	return func(o state.Object) bool {
		return slices.ContainsFunc(o.Annotated().Indices, func(i *api.IndexEntry) bool {
			return i.Key == s.Index && same(i.Val, s.Value)
		})
	}, nil
}
