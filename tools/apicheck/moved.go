package main

import (
	"go/types"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
)

// changes is apidiff's, except for types that have moved to another package and left an alias. Programs compile as before, but apidiff
// calls such a type changed without looking at it. So its members are compared where it is now.
func changes(old, present *types.Package) []apidiff.Change {
	all := slices.DeleteFunc(apidiff.Changes(old, present).Changes, readsTheSame)
	for _, name := range old.Scope().Names() {
		home := movedTo(old, present, name)
		if home == nil {
			continue
		}
		move := name + ": changed from " + name + " to " + home.Path() + "." + name
		all = slices.DeleteFunc(all, func(c apidiff.Change) bool { return c.Message == move })
		about := regexp.MustCompile(`^(\(\*)?` + name + `[).:]`)
		for _, change := range apidiff.Changes(old, home).Changes {
			if about.MatchString(change.Message) {
				all = append(all, change)
			}
		}
	}
	return all
}

// movedTo returns the package in which a released type is declared now, under the same name. It is nil if the type has not moved.
func movedTo(old, present *types.Package, name string) *types.Package {
	was, wasType := old.Scope().Lookup(name).(*types.TypeName)
	now, isType := present.Scope().Lookup(name).(*types.TypeName)
	if !wasType || !isType || was.IsAlias() {
		return nil
	}
	if named, ok := types.Unalias(now.Type()).(*types.Named); ok && named.Obj().Pkg() != present && named.Obj().Name() == name {
		return named.Obj().Pkg()
	}
	return nil
}

// readsTheSame reports whether a function's signature is called changed only because of a type that it names. That type has a report of
// its own, if it has changed.
func readsTheSame(c apidiff.Change) bool {
	_, both, changed := strings.Cut(c.Message, ": changed from ")
	from, to, _ := strings.Cut(both, " to ")
	return changed && strings.HasPrefix(from, "func(") && from == to
}
