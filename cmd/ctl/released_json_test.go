package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/testsupport/compat"
)

// TestReleasedJSONFields checks the structs with JSON tags. It reads the source, because most of them are not exported.
func TestReleasedJSONFields(t *testing.T) {
	var lines []string
	visit := func(path string, _ fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case path == filepath.Join("internal", "deploy", "registry"): // it reads other programs' JSON
			return filepath.SkipDir
		case !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
			return nil
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for n := range ast.Preorder(file) {
			if spec, ok := n.(*ast.TypeSpec); ok {
				lines = append(lines, taggedFields(file.Name.Name+"."+spec.Name.Name, spec.Type)...)
			}
		}
		return nil
	}
	for _, dir := range []string{".", "../../internal/host/version"} {
		if err := filepath.WalkDir(dir, visit); err != nil {
			t.Fatal(err)
		}
	}
	compat.Check(t, "ctl-json", lines)
}

// taggedFields describes the JSON fields of a type, if it is a struct with tags.
func taggedFields(name string, typ ast.Expr) (lines []string) {
	s, ok := typ.(*ast.StructType)
	if !ok || !slices.ContainsFunc(s.Fields.List, func(f *ast.Field) bool { return jsonTag(f) != "" }) {
		return nil
	}
	for _, f := range s.Fields.List {
		switch {
		case jsonTag(f) != "":
			lines = append(lines, fmt.Sprintf("%s: %q %s", name, jsonTag(f), types.ExprString(f.Type)))
		case len(f.Names) == 0:
			lines = append(lines, fmt.Sprintf("%s: embeds %s", name, types.ExprString(f.Type)))
		}
	}
	return lines
}

func jsonTag(f *ast.Field) string {
	if f.Tag == nil {
		return ""
	}
	return reflect.StructTag(strings.Trim(f.Tag.Value, "`")).Get("json")
}
