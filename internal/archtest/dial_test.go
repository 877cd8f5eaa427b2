package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// By default, gRPC connects through HTTPS_PROXY and waits for a DNS TXT record. Package connection turns both off.
func TestOnlyPackageConnectionCreatesGRPCClients(t *testing.T) {
	for _, pkg := range packages(t) {
		if under(pkg.path, "test") {
			continue
		}
		dir := filepath.Join("../..", pkg.path)
		entries, err := os.ReadDir(dir)
		if err != nil {
			t.Fatal(err)
		}
		var found []token.Position
		for _, e := range entries {
			if name := e.Name(); strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go") {
				found = append(found, grpcDials(t, filepath.Join(dir, name))...)
			}
		}
		switch allowed := pkg.path == "internal/wire/connection"; {
		case allowed && len(found) != 1:
			t.Errorf("%s must create gRPC clients in one place, and does at %v", pkg.path, found)
		case !allowed && len(found) > 0:
			t.Errorf("%s must use connection.New at %v", pkg.path, found)
		}
	}
}

// grpcDials returns the places where a file refers to a function that creates a gRPC client connection.
func grpcDials(t *testing.T, name string) (found []token.Position) {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, name, nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(file.Imports, func(s *ast.ImportSpec) bool { return s.Path.Value == `"google.golang.org/grpc"` })
	if i < 0 {
		return nil
	}
	grpc := "grpc"
	if alias := file.Imports[i].Name; alias != nil {
		grpc = alias.Name
	}
	for n := range ast.Preorder(file) {
		if s, ok := n.(*ast.SelectorExpr); ok && slices.Contains([]string{"NewClient", "Dial", "DialContext"}, s.Sel.Name) {
			if x, ok := s.X.(*ast.Ident); ok && x.Name == grpc {
				found = append(found, files.Position(s.Pos()))
			}
		}
	}
	return found
}
