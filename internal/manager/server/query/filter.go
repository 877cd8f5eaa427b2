package query

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// Filter selects objects of one kind: those that match By and for which Keep returns true. A zero By and a nil Keep
// match everything.
type Filter struct {
	Table *store.AnyTable
	By    store.By // the part that indexes can answer
	Keep  func(state.Object) bool

	resourceKind string            // of all objects that By selects, or ""
	names        store.NameRange   // selects the same objects as By, if its Kind is set
	ranges       []store.NameRange // do that together, if there are any; they are in order, and do not overlap
	shortcuts    shortcuts         // zero unless the filter is from Prepare
}

// Select returns the filter for a selector. It fails with errkind.Invalid if the kind does not have a field that the
// selector uses. path is the selector's path in the request, for errors.
func Select(t *store.AnyTable, path string, s *holdfast.Selector) (Filter, error) {
	f, err := Prepare(t, path, s)
	f.shortcuts = shortcuts{}
	return f, err
}

// Prepare is like Select, but the caller may change the filter only through And and AndBy. In return, lists of resources need not decode
// them, and watchers have better cues.
func Prepare(t *store.AnyTable, path string, s *holdfast.Selector) (Filter, error) {
	f := Filter{Table: t}
	fields, err := fieldsOf(path, s)
	if err != nil {
		return f, err
	}
	var all []store.By
	for _, field := range fields {
		if len(field.by) == 0 {
			continue
		}
		either := store.Or(field.by...)
		if len(field.by) == 1 {
			either = field.by[0]
		}
		if t.Check(either) != nil {
			return f, errkind.Field(path+"."+field.name, "%ss do not have this field", t.Noun())
		}
		all = append(all, either)
	}
	if stack := s.Labels[store.StackLabel]; stack != "" {
		// This label has an index, for the kinds of objects that stacks contain.
		if by := store.ByStack(stack); t.Check(by) == nil {
			all = append(all, by)
		}
	}
	w, err := parseWhere(t, path, s.Where)
	if err != nil {
		return f, err
	}
	if byPrefixOnly := len(all) == len(s.NamePrefixes) && len(all) <= 1; byPrefixOnly && w.resourceKind != "" && len(w.by) == 1 {
		f.names = store.NameRange{Kind: w.resourceKind, Prefix: strings.Join(s.NamePrefixes, "")}
	}
	if len(s.NamePrefixes) > 1 && len(all) == 1 && w.resourceKind != "" && len(w.by) == 1 {
		f.ranges = rangesOf(w.resourceKind, s.NamePrefixes)
	}
	all = append(all, w.by...)
	if len(all) == 1 {
		f.By = all[0]
	} else if len(all) > 1 {
		f.By = store.And(all...)
	}
	f.Keep, f.resourceKind = w.keep, w.resourceKind
	if len(s.Labels) > 0 {
		labels := t.Describe().Labels
		f = f.And(func(o state.Object) bool { return HasLabels(labels(o), s.Labels) })
	}
	f.shortcuts = newShortcuts(s, all, w)
	return f, nil
}

// And returns a filter that also requires keep to return true.
func (f Filter) And(keep func(state.Object) bool) Filter {
	f.shortcuts.labelsSuffice = false
	if before := f.Keep; before != nil {
		f.Keep = func(o state.Object) bool { return before(o) && keep(o) }
	} else {
		f.Keep = keep
	}
	return f
}

// AndBy returns a filter that also requires objects to match by.
func (f Filter) AndBy(by store.By) Filter {
	if !f.By.All() {
		by = store.And(f.By, by)
	}
	f.By, f.names, f.ranges = by, store.NameRange{}, nil
	return f
}

// ResourceKind returns the one kind of resource that the filter selects, or "" if it is not limited to one.
func (f Filter) ResourceKind() string { return f.resourceKind }

// Matches reports whether the filter selects an object. It returns false for nil.
func (f Filter) Matches(o state.Object) bool {
	return o != nil && (f.By.All() || f.Table.Selects(f.By, o)) && (f.Keep == nil || f.Keep(o))
}

// Find returns the selected objects, in the order of the index that By uses.
func (f Filter) Find(tx store.ReadTx) (iter.Seq[state.Object], error) {
	found, err := f.Table.Find(tx, f.By)
	if err != nil || f.Keep == nil {
		return found, err
	}
	return func(yield func(state.Object) bool) {
		for o := range found {
			if f.Keep(o) && !yield(o) {
				return
			}
		}
	}, nil
}

// After returns the selected objects whose ID is greater than id, in the order of IDs. If By names exact values, it
// reads only the objects that have them.
func (f Filter) After(tx store.ReadTx, id string) iter.Seq[state.Object] {
	all := f.Table.After(tx, id)
	if _, _, exact := f.By.Exact(); exact {
		all = f.sorted(tx, id)
	}
	return func(yield func(state.Object) bool) {
		for o := range all {
			if f.Matches(o) && !yield(o) {
				return
			}
		}
	}
}

func (f Filter) sorted(tx store.ReadTx, id string) iter.Seq[state.Object] {
	return func(yield func(state.Object) bool) {
		found, err := f.Table.Find(tx, f.By)
		if err != nil { // impossible: Select has checked By
			panic(fmt.Sprintf("query: %v", err))
		}
		for _, o := range slices.SortedFunc(found, func(a, b state.Object) int { return cmp.Compare(a.GetID(), b.GetID()) }) {
			if o.GetID() > id && !yield(o) {
				return
			}
		}
	}
}

// selectorField is one field of a selector. An object must match one of its values.
type selectorField struct {
	name string
	by   []store.By
}

// fieldsOf returns the fields of a selector. Those that usually match the fewest objects come first.
func fieldsOf(path string, s *holdfast.Selector) ([]selectorField, error) {
	err := cmp.Or(
		checkEnum(path+".states", s.States, api.TaskState_name),
		checkEnum(path+".desired_states", s.DesiredStates, api.TaskState_name),
		checkEnum(path+".roles", s.Roles, api.NodeRole_name),
		checkEnum(path+".memberships", s.Memberships, api.NodeSpec_Membership_name),
	)
	return []selectorField{
		{"ids", each(s.IDs, store.ByID)},
		{"names", each(s.Names, store.ByName)},
		{"service_ids", each(s.ServiceIDs, store.ByServiceID)},
		{"secret_ids", each(s.SecretIDs, store.BySecretID)},
		{"config_ids", each(s.ConfigIDs, store.ByConfigID)},
		{"network_ids", each(s.NetworkIDs, store.ByNetworkID)},
		{"node_ids", each(s.NodeIDs, store.ByNodeID)},
		{"id_prefixes", each(s.IDPrefixes, store.ByIDPrefix)},
		{"name_prefixes", each(s.NamePrefixes, store.ByNamePrefix)},
		{"states", each(s.States, store.ByTaskState)},
		{"desired_states", each(s.DesiredStates, store.ByDesiredState)},
		{"roles", each(s.Roles, store.ByRole)},
		{"memberships", each(s.Memberships, store.ByMembership)},
	}, err
}

func each[V any](values []V, by func(V) store.By) []store.By {
	all := make([]store.By, len(values))
	for i, v := range values {
		all[i] = by(v)
	}
	return all
}

// Any returns a selector for the objects that have at least one of the values.
func Any[V any](values []V, by func(V) store.By) store.By { return store.Or(each(values, by)...) }

func checkEnum[E ~int32](path string, values []E, names map[int32]string) error {
	for i, v := range values {
		if _, ok := names[int32(v)]; !ok {
			return errkind.Field(fmt.Sprintf("%s[%d]", path, i), "has the unknown value %d", v)
		}
	}
	return nil
}

// HasLabels reports whether have contains all wanted labels. An empty wanted value matches any value.
func HasLabels(have, want map[string]string) bool {
	for key, value := range want {
		if v, ok := have[key]; !ok || value != "" && v != value {
			return false
		}
	}
	return true
}
