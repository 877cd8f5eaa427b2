package manualtest

import (
	"fmt"
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"text/template"
	"time"
)

// constants reads constants from the source code, since most limits are not exported. It holds the packages that it has read, by directory.
type constants map[string]*types.Package

// functions returns the template functions that print a constant. They take its directory and its name, as in
// "internal/manager/rules.maxSecret".
func (c constants) functions() template.FuncMap {
	as := func(format func(int64) string) func(string) (string, error) {
		return func(name string) (string, error) {
			n, err := c.value(name)
			return format(n), err
		}
	}
	digits := func(n int64) string { return strconv.FormatInt(n, 10) }
	return template.FuncMap{"digits": as(digits), "number": as(formatNumber), "size": as(formatSize), "duration": as(formatDuration)}
}

func (c constants) value(qualified string) (int64, error) {
	dir, name, _ := strings.Cut(qualified, ".")
	pkg, err := c.load(dir)
	if err != nil {
		return 0, err
	}
	found, ok := pkg.Scope().Lookup(name).(*types.Const)
	if !ok {
		return 0, fmt.Errorf("%s has no constant %s", dir, name)
	}
	n, exact := constant.Int64Val(constant.ToInt(found.Val()))
	if !exact {
		return 0, fmt.Errorf("cannot compute %s as an integer", qualified)
	}
	return n, nil
}

// load checks the types of a package's constants. It leaves out all other declarations, which makes it fast.
func (c constants) load(dir string) (*types.Package, error) {
	if pkg, ok := c[dir]; ok {
		return pkg, nil
	}
	entries, err := os.ReadDir(filepath.Join(root, dir))
	if err != nil {
		return nil, err
	}
	positions := token.NewFileSet()
	var files []*ast.File
	for _, e := range entries {
		if !isSource(e.Name()) {
			continue
		}
		file, err := parser.ParseFile(positions, filepath.Join(root, dir, e.Name()), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, onlyConstants(file))
	}
	// Constants that depend on something that was left out are errors here. They get no value, and the method value reports that.
	config := types.Config{Importer: c, Error: func(error) {}}
	c[dir], _ = config.Check(dir, positions, files, nil)
	return c[dir], nil
}

func onlyConstants(file *ast.File) *ast.File {
	kept := &ast.File{Name: file.Name, Package: file.Package, FileStart: file.FileStart, FileEnd: file.FileEnd}
	for _, d := range file.Decls {
		if g, ok := d.(*ast.GenDecl); ok && (g.Tok == token.CONST || g.Tok == token.IMPORT) {
			kept.Decls = append(kept.Decls, d)
		}
	}
	return kept
}

// Import implements types.Importer. Packages of other modules are empty, except for the units of time.
func (c constants) Import(name string) (*types.Package, error) {
	if dir, ok := strings.CutPrefix(name, "holdfast/"); ok {
		return c.load(dir)
	}
	pkg := types.NewPackage(name, path.Base(name))
	if name == "time" {
		for unit, d := range map[string]time.Duration{"Second": time.Second, "Minute": time.Minute, "Hour": time.Hour} {
			pkg.Scope().Insert(types.NewConst(token.NoPos, pkg, unit, types.Typ[types.UntypedInt], constant.MakeInt64(int64(d))))
		}
	}
	pkg.MarkComplete()
	return pkg, nil
}

func formatNumber(n int64) string {
	if n < 1000 {
		return strconv.FormatInt(n, 10)
	}
	return fmt.Sprintf("%s,%03d", formatNumber(n/1000), n%1000)
}

func formatSize(n int64) string {
	for i, unit := range []string{"GiB", "MiB", "KiB"} {
		if size := int64(1) << (30 - 10*i); n%size == 0 {
			return formatNumber(n/size) + " " + unit
		}
	}
	return formatNumber(n) + " bytes"
}

func formatDuration(n int64) string {
	d := time.Duration(n)
	for _, unit := range []struct {
		name   string
		length time.Duration
	}{{"day", 24 * time.Hour}, {"hour", time.Hour}, {"minute", time.Minute}, {"second", time.Second}} {
		if d == unit.length {
			return "1 " + unit.name
		}
		if d%unit.length == 0 {
			return formatNumber(int64(d/unit.length)) + " " + unit.name + "s"
		}
	}
	return d.String()
}

func TestConstants(t *testing.T) {
	const dir = "internal/testsupport/manualtest/testdata/constants."
	for name, want := range map[string]int64{"shifted": 1<<20 - 1, "timeout": int64(90 * time.Second)} {
		if got, err := (constants{}).value(dir + name); err != nil || got != want {
			t.Errorf("%s: got %d, %v, want %d", name, got, err, want)
		}
	}
	for _, name := range []string{"missing", "foreign", "text"} {
		if got, err := (constants{}).value(dir + name); err == nil {
			t.Errorf("%s: got %d, want an error", name, got)
		}
	}
}

func TestFormats(t *testing.T) {
	for _, c := range [][2]string{
		{formatNumber(1_002_030), "1,002,030"},
		{formatSize(4 << 20), "4 MiB"},
		{formatSize(512_000), "500 KiB"},
		{formatSize(1_000_000), "1,000,000 bytes"},
		{formatDuration(int64(time.Hour)), "1 hour"},
		{formatDuration(int64(90 * time.Second)), "90 seconds"},
	} {
		if c[0] != c[1] {
			t.Errorf("got %s, want %s", c[0], c[1])
		}
	}
}
