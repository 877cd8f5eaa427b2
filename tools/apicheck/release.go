package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"slices"
	"strings"

	"golang.org/x/tools/txtar"
)

// release holds the released declarations of a module.
type release struct {
	positions *token.FileSet
	files     map[string]*ast.File // one for each import path
}

func parseRelease(archive *txtar.Archive) (*release, error) {
	r := &release{positions: token.NewFileSet(), files: map[string]*ast.File{}}
	for _, f := range archive.Files {
		file, err := parser.ParseFile(r.positions, f.Name, f.Data, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		r.files[f.Name] = file
	}
	return r, nil
}

func (r *release) paths() []string { return slices.Sorted(maps.Keys(r.files)) }

// dependencies returns the packages of other modules that the declarations import.
func (r *release) dependencies() (paths []string) {
	for _, file := range r.files {
		for _, spec := range file.Imports {
			if path := strings.Trim(spec.Path.Value, `"`); r.files[path] == nil && !slices.Contains(paths, path) {
				paths = append(paths, path)
			}
		}
	}
	return paths
}

// importer type-checks the released packages against the present dependencies, so that a newer Go makes no difference.
func (r *release) importer(present map[string]*types.Package) types.Importer {
	checked := map[string]*types.Package{}
	for _, path := range r.dependencies() {
		checked[path] = present[path]
	}
	return releaseImporter{r, checked}
}

type releaseImporter struct {
	*release
	checked map[string]*types.Package
}

// Import implements types.Importer.
func (r releaseImporter) Import(path string) (*types.Package, error) {
	if pkg, ok := r.checked[path]; ok {
		return pkg, nil
	}
	config := types.Config{Importer: r, IgnoreFuncBodies: true}
	pkg, err := config.Check(path, r.positions, []*ast.File{r.files[path]}, nil)
	if err != nil {
		return nil, fmt.Errorf("released declarations: %w", err)
	}
	r.checked[path] = pkg
	return pkg, nil
}
