package testcluster

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Edit replaces text in a source file for a modified build of this tree.
type Edit struct {
	File     string // relative to the module's root
	Old, New string // Old must occur exactly once; if it is empty, New is the whole file
}

// Overlay is this source tree with edits. The files on disk do not change.
type Overlay struct {
	root  string
	files map[string]string // contents of the edited files, by path
}

// NewOverlay returns an overlay without edits.
func NewOverlay(t testing.TB) *Overlay {
	t.Helper()
	root, err := moduleRoot()
	if err != nil {
		t.Fatal(err)
	}
	return &Overlay{root: root, files: map[string]string{}}
}

// Edit applies edits in order; later edits see the result of earlier ones. It returns an error if an Old text
// does not occur exactly once.
func (o *Overlay) Edit(edits ...Edit) error {
	for _, e := range edits {
		path := filepath.Join(o.root, e.File)
		if e.Old == "" {
			o.files[path] = e.New
			continue
		}
		text, edited := o.files[path]
		if !edited {
			source, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			text = string(source)
		}
		if n := strings.Count(text, e.Old); n != 1 {
			return fmt.Errorf("%s contains this text %d times, want once: %s", e.File, n, e.Old)
		}
		o.files[path] = strings.Replace(text, e.Old, e.New, 1)
	}
	return nil
}

// Plant lets the edited files use the package planted, in which a test selects one of the deliberate faults that they contain.
func (o *Overlay) Plant() error {
	edits := []Edit{{File: "test/sim/planted/planted.go", Old: "InProduct = false", New: "InProduct = true"}}
	for name := range o.files {
		file, err := filepath.Rel(o.root, name)
		if err != nil {
			return err
		}
		clause := "package " + filepath.Base(filepath.Dir(file)) + "\n"
		edits = append(edits, Edit{File: file, Old: clause, New: clause + "import \"holdfast/test/sim/planted\"\n"})
	}
	return o.Edit(edits...)
}

// Go runs a command of the go tool, such as build, on the edited tree.
func (o *Overlay) Go(t testing.TB, command string, args ...string) {
	t.Helper()
	dir := t.TempDir()
	replace := map[string]string{}
	for path, text := range o.files {
		replace[path] = filepath.Join(dir, fmt.Sprint(len(replace), ".go"))
		if err := os.WriteFile(replace[path], []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		t.Fatal(err)
	}
	list := filepath.Join(dir, "overlay.json")
	if err := os.WriteFile(list, overlay, 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("go", append([]string{command, "-buildvcs=false", "-overlay", list}, args...)...)
	cmd.Dir = o.root
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("go %s with edits: %v\n%s", command, err, out)
	}
}
