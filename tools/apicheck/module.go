package main

import (
	"errors"
	"go/types"
	"slices"
	"strings"

	"golang.org/x/tools/go/packages"
)

// module is the present code of a Go module.
type module struct {
	public []string                  // import paths that users may depend on
	own    map[string]bool           // those, and the internal ones
	types  map[string]*types.Package // own packages and requested dependencies
}

func internal(path string) bool { return slices.Contains(strings.Split(path, "/"), "internal") }

// loadModule loads the libraries of the module in dir, and the named packages of other modules.
func loadModule(dir string, dependencies []string) (*module, error) {
	listed, err := packages.Load(&packages.Config{Dir: dir, Mode: packages.NeedName | packages.NeedModule}, "./...")
	if err != nil {
		return nil, err
	}
	m := &module{own: map[string]bool{}, types: map[string]*types.Package{}}
	wanted := slices.Clone(dependencies)
	for _, p := range listed {
		harness := p.Module != nil && strings.HasPrefix(p.PkgPath+"/", p.Module.Path+"/test/")
		if harness || p.Name == "main" {
			continue
		}
		m.own[p.PkgPath] = true
		wanted = append(wanted, p.PkgPath)
		if !internal(p.PkgPath) {
			m.public = append(m.public, p.PkgPath)
		}
	}
	slices.Sort(m.public)
	loaded, err := packages.Load(&packages.Config{Dir: dir, Mode: packages.NeedName | packages.NeedTypes}, wanted...)
	errs := []error{err}
	for _, p := range loaded {
		m.types[p.PkgPath] = p.Types
		for _, err := range p.Errors {
			errs = append(errs, err)
		}
	}
	return m, errors.Join(errs...)
}
