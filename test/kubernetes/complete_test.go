package kubernetes

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"strings"
	"testing"
)

const upstreamPackage = "k8s.io/apiserver/pkg/storage/testing"

// TestSuiteIsComplete notices the tests that a newer version of Kubernetes adds.
func TestSuiteIsComplete(t *testing.T) {
	upstream, excused, run := upstreamNames(t), leftOut(), map[string]bool{}
	for _, test := range suite() {
		run[test.name()] = true
		if !upstream[test.name()] {
			t.Errorf("%s is run, but was not found in %s", test.name(), upstreamPackage)
		}
	}
	for name, reason := range excused {
		if !upstream[name] || run[name] || reason == "" {
			t.Errorf("%s is listed as left out, but does not exist, is run, or has no reason", name)
		}
	}
	for name := range upstream {
		if !run[name] && excused[name] == "" {
			t.Errorf("%s is neither run nor listed as left out", name)
		}
	}
	t.Logf("%d of %d tests are run", len(run), len(upstream))
}

// upstreamNames returns the functions of Kubernetes' package whose names start with Run, except for the benchmarks.
func upstreamNames(t *testing.T) map[string]bool {
	t.Helper()
	const format = `{{range .GoFiles}}{{$.Dir}}/{{.}}{{"\n"}}{{end}}`
	list := exec.CommandContext(t.Context(), "go", "list", "-C", moduleDir, "-find", "-f", format, upstreamPackage)
	list.Env = append(os.Environ(), "GOPROXY=off") // this test was compiled from the package, so nothing has to be downloaded
	list.Stderr = t.Output()
	paths, err := list.Output()
	if err != nil {
		t.Fatalf("find the source of %s: %v", upstreamPackage, err)
	}
	names := map[string]bool{}
	for path := range strings.Lines(string(paths)) {
		file, err := parser.ParseFile(token.NewFileSet(), strings.TrimSpace(path), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, declaration := range file.Decls {
			f, ok := declaration.(*ast.FuncDecl)
			if ok && f.Recv == nil && strings.HasPrefix(f.Name.Name, "Run") && !strings.HasPrefix(f.Name.Name, "RunBenchmark") {
				names[f.Name.Name] = true
			}
		}
	}
	return names
}
