package archtest

import (
	"errors"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "holdfast"

// layers lists the packages from the top down. A package may import those of lower layers, but not its neighbours in
// the same one. A name stands for the packages below it in the folder tree, too, unless they are listed themselves.
func layers() [][]string {
	return [][]string{
		{"test", "scripts", "examples"}, // may import all
		{"cmd/managerd", "cmd/ctl"},
		{"holdfasttest"},
		{"manager"},
		{"manager/internal/swarm/handback"},
		{"manager/internal/swarm/takeover"},
		{
			"manager/internal/docker/managerengine", "manager/internal/recovery", "manager/internal/engines/workers",
			"manager/internal/docker/dockerserver",
		},
		{"manager/internal/engines/containerapi"},
		{"manager/internal/member/identity", "manager/internal/member/listen", "manager/internal/member/incarnation", "manager/internal/engines/relay"},
		{"manager/internal/member/peers", "manager/internal/member/statedir"},
		{"internal/access", "manager/internal/swarm/mirror"},
		{"manager/follow", "manager/dockerapi", "manager/internal/recovery/migrate"},
		{"manager/controlapi", "manager/objectapi", "manager/watchapi", "manager/clusterapi", "manager/stackapi", "manager/caapi", "manager/writeapi", "manager/dispatcher", "manager/logs", "manager/gossip", "manager/controllers", "manager/backup", "manager/metrics", "manager/support"},
		{"manager/internal/expiry", "manager/internal/engines/plugins"},
		{"manager/leader"},
		{"manager/rules"},
		{"manager/internal/auth/certificates", "manager/internal/rules/olderclient"},
		{"manager/internal/rules/validate", "manager/internal/auth/clusterkeys", "manager/internal/rules/jobrun", "manager/internal/rules/versionrecord"},
		{"manager/allocator", "manager/internal/rules/quota"},
		{"manager/internal/auth/rights", "manager/internal/docker/dockerview"},
		{"manager/query"},
		{"manager/call", "manager/proxy", "manager/agreement", "manager/receive"},
		{"manager/socket", "manager/internal/member/rawio", "manager/internal/member/clocks"},
		{"manager/state/raft", "manager/state/store"},
		{"manager/state/raft/transport", "manager/state/raft/storage"},
		{"manager/state/raft/membership"},
		{"internal/model/clusterstate"},
		{"manager/state"},
		{"watch"},
		{"client/typed"},
		{"client"},
		{"ca"},
		{"internal"},
		{"errkind"},
		{"api"},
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
			switch to, ok := layerOf(imported); {
			case !ok || to.layer < from.layer:
				t.Errorf("%s must not import %s, which is above it", pkg.path, imported)
			case to.layer == from.layer && to.name != from.name:
				t.Errorf("%s must not import %s, which is beside it", pkg.path, imported)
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

// ctl must build where managers do not, such as on macOS. convert only translates objects to Docker's JSON.
func TestCtlImportsNoServerCode(t *testing.T) {
	const convert = "manager/dockerapi/convert"
	for _, pkg := range packages(t) {
		for _, imported := range pkg.imports {
			if (under(pkg.path, "cmd/ctl") || pkg.path == convert) && under(imported, "manager") && imported != convert {
				t.Errorf("%s must not import %s", pkg.path, imported)
			}
		}
	}
}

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
	raft, _ := layerOf("manager/state/raft")
	storage, _ := layerOf("manager/state/raft/storage/sub")
	state, _ := layerOf("manager/state")
	if raft.layer >= storage.layer || storage.layer >= state.layer {
		t.Errorf("raft %v, storage %v, state %v", raft, storage, state)
	}
	if _, ok := layerOf("apiary"); ok {
		t.Error("apiary is in a layer")
	}
}

// place is where a package is listed.
type place struct {
	layer int
	name  string
}

// layerOf returns the place of a package: that of the longest name that it is under.
func layerOf(pkg string) (p place, ok bool) {
	for i, names := range layers() {
		for _, name := range names {
			if under(pkg, name) && len(name) > len(p.name) {
				p = place{i, name}
			}
		}
	}
	return p, p.name != ""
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
