package servicelist

import (
	"slices"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/command/docker"
	"holdfast/internal/cli"
	"holdfast/internal/cli/holds"
	"holdfast/internal/model/kinds"
)

// Full returns the columns of the full table of some services. Sentences have a column only if a service has one.
func (f Facts) Full(services []kinds.Object) []kinds.Column[kinds.Object] {
	return f.fullWhere(func(c column) bool {
		hasValue := func(o kinds.Object) bool { return untyped(c.full)(o) != "" }
		return !c.holds.Any(holds.Sentence) || slices.ContainsFunc(services, hasValue)
	})
}

// Stored returns the columns of the full table that need nothing but the service.
func Stored() []kinds.Column[kinds.Object] {
	return Facts{}.fullWhere(func(c column) bool { return !c.needsTasks })
}

// Computed returns the columns of the full table that Stored lacks.
func (f Facts) Computed() []kinds.Column[kinds.Object] {
	return f.fullWhere(func(c column) bool { return c.needsTasks })
}

func (f Facts) fullWhere(wanted func(column) bool) (all []kinds.Column[kinds.Object]) {
	for _, c := range f.columns() {
		if c.full != nil && wanted(c) {
			all = append(all, kinds.Column[kinds.Object]{Title: c.title, Holds: c.holds, Value: untyped(c.full)})
		}
	}
	return all
}

// AtAGlance returns the columns of the table for people. Below a service that needs attention, a line says why.
func (f Facts) AtAGlance() (all []cli.Column[kinds.Object]) {
	for _, c := range f.columns() {
		if c.glance != nil {
			all = append(all, cli.Column[kinds.Object]{Title: c.title, Holds: c.holds, Value: untyped(c.glance), Fit: c.fit})
		}
	}
	return all
}

// Placeholders returns the list for --format.
func (f Facts) Placeholders() (list docker.List[*api.Service]) {
	for _, c := range f.columns() {
		if c.docker != nil {
			list = list.With(c.placeholder, c.title, c.docker)
		}
	}
	return list
}

func untyped(v value) func(kinds.Object) string {
	return func(o kinds.Object) string { return v(o.(*api.Service)) } //nolint:errcheck // it is a list of services
}
