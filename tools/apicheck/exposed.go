package main

import (
	"go/types"
	"slices"
	"strings"
)

// exposure collects the exported objects of public packages, and the module's other types that their declarations mention.
type exposure struct {
	own     map[string]bool
	objects map[types.Object]bool
}

func exposedObjects(m *module) map[types.Object]bool {
	e := exposure{own: m.own, objects: map[types.Object]bool{}}
	for _, path := range m.public {
		scope := m.types[path].Scope()
		for _, name := range scope.Names() {
			if o := scope.Lookup(name); o.Exported() {
				e.add(o)
			}
		}
	}
	return e.objects
}

func (e exposure) add(o types.Object) {
	if o.Pkg() == nil || !e.own[o.Pkg().Path()] || e.objects[o] {
		return
	}
	e.objects[o] = true
	if _, ok := o.(*types.TypeName); !ok {
		e.visit(o.Type())
		return
	}
	switch t := o.Type().(type) {
	case *types.Alias:
		e.visit(constraints(t.TypeParams())...)
		e.visit(t.Rhs())
	case *types.Named:
		e.visit(constraints(t.TypeParams())...)
		e.visit(t.Underlying())
		for _, m := range visibleMethods(t) {
			e.visit(m.Type())
		}
	}
}

// namedOrAlias is a *types.Named or a *types.Alias.
type namedOrAlias interface {
	Obj() *types.TypeName
	TypeArgs() *types.TypeList
}

func (e exposure) visit(all ...types.Type) {
	for _, t := range all {
		switch t := t.(type) {
		case namedOrAlias:
			if pkg := t.Obj().Pkg(); pkg != nil && e.own[pkg.Path()] { // an instance of a generic type may have an object of its own
				e.add(pkg.Scope().Lookup(t.Obj().Name()))
			}
			e.visit(slices.Collect(t.TypeArgs().Types())...)
		case *types.Map:
			e.visit(t.Key(), t.Elem())
		case interface{ Elem() types.Type }:
			e.visit(t.Elem())
		case *types.Signature:
			e.visit(append(constraints(t.TypeParams()), t.Params(), t.Results())...)
		case *types.Tuple:
			for v := range t.Variables() {
				e.visit(v.Type())
			}
		case *types.Struct:
			for _, f := range visibleFields(t) {
				e.visit(f.Type())
			}
		case *types.Interface:
			e.visit(slices.Collect(t.EmbeddedTypes())...)
			for m := range t.ExplicitMethods() {
				e.visit(m.Type())
			}
		case *types.Union:
			for term := range t.Terms() {
				e.visit(term.Type())
			}
		}
	}
}

func constraints(params *types.TypeParamList) (all []types.Type) {
	for p := range params.TypeParams() {
		all = append(all, p.Constraint())
	}
	return all
}

// visibleFields includes embedded fields, which may promote exported names.
func visibleFields(s *types.Struct) []*types.Var {
	return slices.DeleteFunc(slices.Collect(s.Fields()), func(f *types.Var) bool { return !promised(f) && !f.Embedded() })
}

// visibleMethods includes the unexported methods by which a type implements an interface of its package.
func visibleMethods(t *types.Named) []*types.Func {
	methods := slices.SortedFunc(t.Methods(), func(a, b *types.Func) int { return strings.Compare(a.Name(), b.Name()) })
	return slices.DeleteFunc(methods, func(m *types.Func) bool { return !promised(m) && !inInterface(m) })
}

// promised leaves out the XXX_ names of generated messages, which only the protobuf runtime may use.
func promised(o types.Object) bool { return o.Exported() && !strings.HasPrefix(o.Name(), "XXX_") }

func inInterface(m *types.Func) bool {
	scope := m.Pkg().Scope()
	return slices.ContainsFunc(scope.Names(), func(name string) bool {
		i, ok := scope.Lookup(name).Type().Underlying().(*types.Interface)
		return ok && slices.ContainsFunc(slices.Collect(i.Methods()), func(f *types.Func) bool { return f.Name() == m.Name() })
	})
}
