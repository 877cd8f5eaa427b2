package query

import (
	"errors"
	"slices"
	"strings"

	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/selector"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// where is the text of a selector, divided into what indexes answer and what must be tested on each object.
type where struct {
	by           []store.By
	keep         func(state.Object) bool // nil if the indexes answer all of it
	resourceKind string                  // the one kind of resource that by selects, or ""
	rest         selector.Selector       // what keep tests
}

func parseWhere(t *store.AnyTable, path, text string) (w where, err error) {
	k := t.Describe()
	s, err := k.ParseSelector(text)
	if e, ok := errors.AsType[*errkind.Error](err); ok {
		e.Field = path + ".where"
	}
	if err != nil {
		return w, err
	}
	for key, values := range s.Sets() {
		by, _ := indexFor(k, key, values)
		switch {
		case by == nil:
		case len(values) > 1:
			w.by = append(w.by, Any(values, by))
		default:
			w.by = append(w.by, by(values[0]))
			if key == "."+kinds.FieldResourceKind && !strings.Contains(values[0], "/") { // with a slash, it is no kind
				w.resourceKind = values[0]
			}
		}
	}
	rest := s.WithoutSets(func(key string, values []string) bool {
		_, exact := indexFor(k, key, values)
		return exact
	})
	w.rest = rest
	if !rest.Empty() {
		w.keep = func(o state.Object) bool { return k.Matches(rest, o) }
	}
	return w, nil
}

// indexFor returns the search for a value of a key, or nil if no index has the values. exact is false if the search may find more objects
// than the requirement matches.
func indexFor(k *kinds.Kind, key string, values []string) (by func(value string) store.By, exact bool) {
	name, isField := strings.CutPrefix(key, ".")
	switch f := k.Field(name); {
	case slices.Contains(values, ""): // no index has empty values
		return nil, false
	case key == store.StackLabel && k.Field("stack") != nil:
		return store.ByStack, false
	case !isField || f == nil || f.Scan:
		return nil, false
	}
	return func(value string) store.By { return store.ByField(name, value) }, true
}
