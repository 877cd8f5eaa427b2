package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
)

// A reader takes the header of an if or a switch for a test, and overlooks an effect in it, as in "if cancel(); lost {".
func TestHeadersHideNoSideEffect(t *testing.T) {
	err := filepath.WalkDir("../..", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (d.Name() == "testdata" || d.Name() == ".git"):
			return filepath.SkipDir
		case !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go"):
			return nil
		}
		files := token.NewFileSet()
		file, err := parser.ParseFile(files, name, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil || ast.IsGenerated(file) {
			return err
		}
		for _, at := range hiddenEffects(file) {
			t.Errorf("%s: give this statement a line of its own", files.Position(at))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestHiddenEffects(t *testing.T) {
	for statement, want := range map[string]int{
		"if cancel(); lost {}":                 1,
		"if n++; n > 3 {}":                     1,
		"if s.done = true; s.ok {}":            1,
		"if a {} else if x = y; x > 0 {}":      1,
		"switch unlock(); state {}":            1,
		"if s.conn, err = f(); err != nil {}":  0,
		"if s.conn, err = f(); s.conn != x {}": 1,
		"if v, ok := m[k]; ok {}":              0,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p; func f() {"+statement+"}", 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := len(hiddenEffects(file)); got != want {
			t.Errorf("%s: found %d, want %d", statement, got, want)
		}
	}
}

func hiddenEffects(file *ast.File) (found []token.Pos) {
	for n := range ast.Preorder(file) {
		switch n := n.(type) {
		case *ast.IfStmt:
			if hasEffect(n.Init) && !checksItsError(n) {
				found = append(found, n.Init.Pos())
			}
		case *ast.SwitchStmt:
			if hasEffect(n.Init) {
				found = append(found, n.Init.Pos())
			}
		}
	}
	return found
}

// hasEffect reports whether the statement in a header does more than declare variables for its block. It may be nil.
func hasEffect(s ast.Stmt) bool {
	assign, ok := s.(*ast.AssignStmt)
	return s != nil && (!ok || assign.Tok != token.DEFINE)
}

// checksItsError recognizes Go's idiom "if x, err = f(); err != nil".
func checksItsError(s *ast.IfStmt) bool {
	assign, ok := s.Init.(*ast.AssignStmt)
	if !ok || !isErr(assign.Lhs[len(assign.Lhs)-1]) {
		return false
	}
	condition, ok := s.Cond.(*ast.BinaryExpr)
	return ok && isErr(condition.X)
}

func isErr(e ast.Expr) bool {
	name, ok := e.(*ast.Ident)
	return ok && name.Name == "err"
}
