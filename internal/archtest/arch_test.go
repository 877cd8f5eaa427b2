package archtest

import (
	"errors"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "holdfast"

// layers lists the directories from the top down, each with the packages below it, unless those are listed themselves. A package may
// import those of its own line and of later ones.
func layers() [][]string {
	const m = "internal/manager/"
	return [][]string{
		{"test", "scripts", "examples", "holdfasttest", "internal/archtest", "internal/testsupport", "cmd/ctl/internal/testsupport"},
		{"cmd"},
		{"manager", "internal/manager"},
		{m + "swarm"},
		{m + "recovery"},
		{m + "docker"},
		{m + "engines"},
		{m + "member", "manager/backup"},
		{m + "upgrade"},
		{m + "handlers", "manager/controlapi"},
		{m + "orchestrator"},
		{m + "leader"},
		{m + "rules"},
		{m + "auth"},
		{m + "server"},
		{"manager/state"},
		{"client", "internal/ca", "internal/compose"},
		{"internal/model"},
		{"api", "errkind", "internal/wire", "internal/cli", "internal/host"},
	}
}

func TestImports(t *testing.T) {
	for _, pkg := range packages(t) {
		from, ok := layerOf(pkg.path)
		if !ok {
			t.Errorf("%s is in no layer; add it to layers", pkg.path)
			continue
		}
		for _, imported := range pkg.imports {
			if to, ok := layerOf(imported); !ok || to < from {
				t.Errorf("%s must not import %s, which is in a higher layer", pkg.path, imported)
			}
			if under(pkg.path, "manager/state/store") && under(imported, "manager/state/raft") {
				t.Errorf("%s must not import %s: the store does not know how it is replicated", pkg.path, imported)
			}
			if under(pkg.path, "api") && !under(imported, "api") {
				t.Errorf("%s must not import %s: api must not import other packages of this module", pkg.path, imported)
			}
		}
	}
}

func TestThePageListsTheGroupsInOrder(t *testing.T) {
	page, err := os.ReadFile("../../docs/contribute/architecture.md")
	if err != nil {
		t.Fatal(err)
	}

	var want, shown []string
	for _, layer := range layers() {
		if group, ok := strings.CutPrefix(layer[0], "internal/manager/"); ok {
			want = append(want, group)
		}
	}
	for _, match := range regexp.MustCompile(`(?m)^\| \*\*(\w+)\*\* `).FindAllSubmatch(page, -1) {
		shown = append(shown, string(match[1]))
	}

	if !slices.Equal(shown, want) {
		t.Errorf("the page has %q, want %q", shown, want)
	}
}

// ctl must build where managers do not, such as on macOS. The layers already say so of the client and the shared packages.
func TestCtlImportsNoServerCode(t *testing.T) {
	for _, pkg := range packages(t) {
		for _, imported := range pkg.imports {
			if under(pkg.path, "cmd/ctl") && isServerCode(imported) {
				t.Errorf("%s must not import %s", pkg.path, imported)
			}
		}
	}
}

func isServerCode(pkg string) bool { return under(pkg, "manager") || under(pkg, "internal/manager") }

// Users copy examples into modules of their own, which cannot import internal packages.
func TestExamplesImportNoInternalPackage(t *testing.T) {
	files, err := filepath.Glob("../../examples/*/*.go")
	if err != nil || len(files) == 0 {
		t.Fatalf("found no examples: %v", err)
	}
	err = filepath.WalkDir("../..", func(name string, d fs.DirEntry, err error) error {
		if err == nil && d.Name() == "example_test.go" && !strings.Contains(name, "/internal/") {
			files = append(files, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range files {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ImportsOnly)
		if err != nil {
			t.Fatal(err)
		}
		for _, spec := range file.Imports {
			if strings.Contains(spec.Path.Value, "/internal/") {
				t.Errorf("%s must not import %s", name, spec.Path.Value)
			}
		}
	}
}

func TestPackageComments(t *testing.T) {
	for _, pkg := range packages(t) {
		if !pkg.documented {
			t.Errorf("%s has no package comment", pkg.path)
		}
	}
}

func TestLayerOf(t *testing.T) {
	for pkg, want := range map[string]string{
		"manager": "manager", "manager/state/raft": "manager/state", "apiary": "", "internal/new": "", "internal/manager/new": "",
	} {
		got := ""
		if i, ok := layerOf(pkg); ok {
			got = layers()[i][0]
		}
		if got != want {
			t.Errorf("%s is in the layer %q, want %q", pkg, got, want)
		}
	}
}

// layerOf returns the index of a package's layer: that of the longest name that it is under.
func layerOf(pkg string) (index int, ok bool) {
	var longest string
	for i, layer := range layers() {
		for _, name := range layer {
			if under(pkg, name) && len(name) > len(longest) {
				index, longest = i, name
			}
		}
	}
	isUnlistedPart := path.Base(longest) == "manager" && pkg != longest
	return index, longest != "" && !isUnlistedPart
}

func under(pkg, name string) bool {
	return pkg == name || strings.HasPrefix(pkg, name+"/")
}

// pkg is a package and its imports. Paths are relative to the module. A package with only test files needs a doc.go.
type pkg struct {
	path       string
	imports    []string // imported packages of this module, not counting test files
	documented bool
}

// packages returns all packages of the module. It parses the files itself instead of running the go
// command, because the test cache only notices changes to files that the test process itself has read.
func packages(t *testing.T) []pkg {
	t.Helper()
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]*pkg{}
	err = filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir():
			return skip(root, name, d.Name())
		case !strings.HasSuffix(name, ".go"):
			return nil
		}
		rel, err := filepath.Rel(root, filepath.Dir(name))
		if err != nil {
			return err
		}
		dir := filepath.ToSlash(rel)
		if found[dir] == nil {
			found[dir] = &pkg{path: dir}
		}
		return found[dir].add(name)
	})
	if err != nil {
		t.Fatal(err)
	}
	var out []pkg
	for _, p := range found {
		out = append(out, *p)
	}
	slices.SortFunc(out, func(a, b pkg) int { return strings.Compare(a.path, b.path) })
	return out
}

// skip skips the same folders as the go command: hidden ones, testdata and other modules.
func skip(root, dir, base string) error {
	if dir == root {
		return nil
	}
	if strings.HasPrefix(base, ".") || strings.HasPrefix(base, "_") || base == "testdata" {
		return filepath.SkipDir
	}
	if _, err := os.Stat(filepath.Join(dir, "go.mod")); !errors.Is(err, fs.ErrNotExist) {
		return filepath.SkipDir
	}
	return nil
}

// add adds one file to the package.
func (p *pkg) add(name string) error {
	file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ImportsOnly|parser.ParseComments)
	if err != nil {
		return err
	}
	if strings.HasSuffix(name, "_test.go") {
		return nil
	}
	p.documented = p.documented || file.Doc != nil
	for _, spec := range file.Imports {
		imported, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			return err
		}
		if own, ok := strings.CutPrefix(imported, module+"/"); ok && !slices.Contains(p.imports, own) {
			p.imports = append(p.imports, own)
		}
	}
	return nil
}
