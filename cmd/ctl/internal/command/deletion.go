package command

import (
	"slices"

	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
)

// WaitsFor says what the deletion of a resource waits for, such as "its children and the finalizer cloud". It returns "" if the resource
// is not being deleted, or if only its removal is left.
func WaitsFor(r *api.Resource) string {
	if !kinds.IsDeleting(r) {
		return ""
	}

	var parts []string
	if slices.Contains(r.Finalizers, kinds.ChildrenFinalizer) {
		parts = append(parts, "its children")
	}
	if named := NamedFinalizers(r); named != "" {
		parts = append(parts, named)
	}
	return display.And(parts)
}

// AndWaitsFor is WaitsFor as the end of a sentence that says that the resource is being deleted.
func AndWaitsFor(r *api.Resource) string {
	if what := WaitsFor(r); what != "" {
		return ", and waits for " + what
	}
	return ""
}

// NamedFinalizers names the finalizers that users can release, as in "the finalizers cloud and dns". It returns "" if there are none.
func NamedFinalizers(r *api.Resource) string {
	names := slices.DeleteFunc(slices.Clone(r.Finalizers), func(name string) bool { return name == kinds.ChildrenFinalizer })
	switch len(names) {
	case 0:
		return ""
	case 1:
		return "the finalizer " + names[0]
	}
	return "the finalizers " + display.And(names)
}
