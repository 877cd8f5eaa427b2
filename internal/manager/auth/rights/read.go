package rights

import (
	"maps"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/scope"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// SeesAll reports whether the caller may read all objects. Who may deploy a stack reads what a viewer reads.
func (r *Rights) SeesAll() bool { return r == nil || scope.ReadsAll(r.scope) }

// Sees reports whether the caller may read an object. It implements query.Viewpoint.
func (r *Rights) Sees(o state.Object) bool {
	if r.SeesAll() {
		return true
	}
	switch o := o.(type) {
	case *api.Resource:
		return r.covers(o.Kind, o.Annotations.Name, false)
	case *api.Extension:
		return len(r.prefixes(o.Annotations.Name, false)) > 0
	}
	return false
}

// Hides reports whether an object exists, and the caller may not read it.
func (r *Rights) Hides(o state.Object) bool { return o != nil && !r.Sees(o) }

// Version returns the version of an object, or 0 if it does not exist or the caller may not read it.
func (r *Rights) Version(tx store.ReadTx, t *store.AnyTable, id string) uint64 {
	if !r.SeesAll() && r.Hides(t.Get(tx, id)) {
		return 0
	}
	return t.Version(tx, id)
}

// HidesVersions reports whether the caller may not read a version of an object's spec that is kept. The present object does not answer
// that, since a new object can have the ID of a removed one.
func (r *Rights) HidesVersions(log store.Log, t *store.AnyTable, id string) bool {
	if r.SeesAll() {
		return false
	}
	for v := range log.Versions(t, id) {
		if !r.Sees(v.Object) {
			return true
		}
	}
	return false
}

// HidesHistory is HidesVersions, and also searches the change log.
func (r *Rights) HidesHistory(log store.Log, t *store.AnyTable, id string) bool {
	if r.SeesAll() {
		return false
	}
	for _, c := range log.Of(t.Kind(), id) {
		if !r.Sees(c.Object()) {
			return true
		}
	}
	return r.HidesVersions(log, t, id)
}

// CheckRead refuses to read kinds of object of which the caller may see none.
func (r *Rights) CheckRead(tables ...*store.AnyTable) error {
	if r.SeesAll() {
		return nil
	}
	for _, t := range tables {
		switch {
		case isForPrograms(t):
		case len(tables) == len(store.Tables()):
			return r.lacks("read all kinds of object")
		default:
			return r.lacks("read %ss", t.Noun())
		}
	}
	return nil
}

func isForPrograms(t *store.AnyTable) bool {
	return t.Kind() == holdfast.Kind_KIND_RESOURCE || t.Kind() == holdfast.Kind_KIND_EXTENSION
}

// CheckName refuses a name that the caller may not read, whether an object has it or not. The name may be empty.
func (r *Rights) CheckName(t *store.AnyTable, n query.Name) error {
	switch err := r.CheckRead(t); {
	case err != nil || r.SeesAll() || n.Name == "":
		return err
	case t.Kind() == holdfast.Kind_KIND_EXTENSION && len(r.prefixes(n.Name, false)) == 0:
		return r.lacks("read the kind %.100s", n.Name)
	case n.ResourceKind != "" && !r.covers(n.ResourceKind, n.Name, false):
		return r.lacks("read %.400s", n.String())
	}
	return nil
}

// Select is query.Prepare for the objects that the caller may read.
func (r *Rights) Select(t *store.AnyTable, path string, s *holdfast.Selector) (query.Filter, error) {
	if err := r.CheckRead(t); err != nil {
		return query.Filter{}, err
	}
	f, err := query.Prepare(t, path, s)
	if err != nil || r.SeesAll() {
		return f, err
	}
	if err := r.checkOverlap(t, s); err != nil {
		return f, err
	}

	if t != store.Resources.AnyTable {
		return f.And(r.Sees), nil
	}

	// Indexes do the work, so that a list does not read the resources of others.
	kind := f.ResourceKind()
	if kind == "" {
		return f.AndBy(r.candidates()).And(r.Sees), nil
	}
	own := r.prefixes(kind, false)
	switch {
	case len(own) == 0:
		return f, r.lacks("read the kind %.100s", kind)
	case slices.Contains(own, ""):
		return f, nil
	}

	narrowed := *s
	narrowed.NamePrefixes = commonPrefixes(own, s.NamePrefixes)
	if len(narrowed.NamePrefixes) == 0 { // that would select all names
		return f.And(r.Sees), nil
	}
	return query.Prepare(t, path, &narrowed)
}

// candidates selects the resources that the caller may read, and those of other kinds whose names begin in the same way.
func (r *Rights) candidates() store.By {
	return query.Any(r.kinds, func(k api.KindRight) store.By {
		if k.NamePrefix == "" {
			return store.ByField(kinds.FieldResourceKind, k.Kind)
		}
		return store.ByNamePrefix(k.NamePrefix)
	})
}

// commonPrefixes returns the prefixes of the names that have one of own, which are in lower case, and one of asked, if there are any.
func commonPrefixes(own, asked []string) []string {
	if len(asked) == 0 {
		return own
	}

	both := map[string]bool{}
	for _, prefix := range asked {
		prefix = strings.ToLower(prefix)
		for _, allowed := range own {
			if strings.HasPrefix(prefix, allowed) {
				both[prefix] = true
			} else if strings.HasPrefix(allowed, prefix) {
				both[allowed] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(both))
}

// CheckLogs refuses logs other than those of the caller's stacks, unless it is allowed all. The services and tasks of the selector must
// exist.
func (r *Rights) CheckLogs(tx store.ReadTx, s *api.LogSelector) error {
	if r == nil || r.scope.Allow.GetLogs() {
		return nil
	}
	if len(s.NodeIDs) > 0 {
		return r.lacks("read the logs of a node")
	}
	var services []api.Annotations
	for _, id := range s.ServiceIDs {
		services = append(services, store.Services.Get(tx, id).Spec.Annotations)
	}
	for _, id := range s.TaskIDs {
		services = append(services, store.Tasks.Get(tx, id).ServiceAnnotations)
	}
	for _, service := range services {
		if !r.Owns(&service) {
			return r.lacks("read the logs of the service %s", service.Name)
		}
	}
	return nil
}
