package errcode

import (
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"holdfast/errkind"
)

func TestCodeCrossesGRPC(t *testing.T) {
	sent := InvalidImage.At("image", `a"{2}`, errors.New("bad"))
	got, _ := errors.AsType[*errkind.Error](errkind.FromStatus(errkind.Status(errkind.Within(sent, "spec")).Err()))
	code, args := got.Code()
	if code != "INVALID_IMAGE" || !slices.Equal(args, []string{`a"{2}`, "bad"}) || got.Kind != errkind.Invalid {
		t.Errorf("got %v with %s %q", got.Kind, code, args)
	}
	if want := `spec.image: "a\"{2}" is not a valid image reference: bad`; got.Error() != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// A copy of a message without its code would reach Docker's clients in Swarm's words only until somebody rewords it.
func TestManagersWriteNoMessageWithoutItsCode(t *testing.T) {
	values := regexp.MustCompile(`\{\dq?\}|%[a-z]`)
	codes := map[string]Code{}
	for _, d := range definitions() {
		codes[values.ReplaceAllString(d.message, "_")] = d.code
	}
	visit := func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") || strings.Contains(name, "/dockerview/") {
			return err
		}
		files := token.NewFileSet()
		file, err := parser.ParseFile(files, name, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for n := range ast.Preorder(file) {
			literal, ok := n.(*ast.BasicLit)
			if !ok {
				continue
			}
			text, _ := strconv.Unquote(literal.Value)
			if code := codes[values.ReplaceAllString(text, "_")]; code != "" {
				t.Errorf("%s: use the code %s", files.Position(n.Pos()), code)
			}
		}
		return nil
	}
	for _, dir := range []string{"../../../manager", "../../manager"} {
		if err := filepath.WalkDir(dir, visit); err != nil {
			t.Fatal(err)
		}
	}
}
