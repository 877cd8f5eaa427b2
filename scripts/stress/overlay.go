package main

import (
	"context"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// added holds one file for each package that the overlay changes.
//
//go:embed added
var added embed.FS

// patch describes how the overlay changes one package. The package also gets the file added/NAME.go.txt.
type patch struct {
	pkg   string
	hooks []hook
}

// hook changes one function. It adds no line, so stack traces still match the source.
type hook struct {
	file      string
	function  string // as in "chansend" or "*Mutex.Lock"
	statement string // becomes the function's first statement; if it is empty, the function's name gets the prefix "plain" instead
}

// idPatches lets IDs spell words.
func idPatches() []patch {
	return []patch{{"holdfast/internal/model/id", []hook{{"id.go", "New", ""}, {"id.go", "Scatter", ""}, {"id.go", "*Sequence.New", ""}}}}
}

// delayPatches lets the runtime delay goroutines wherever they can affect each other. Atomic operations are compiled inline and cannot
// have a hook, so the deferred hooks delay those that follow another operation.
func delayPatches() []patch {
	return []patch{
		{"runtime", []hook{
			{"chan.go", "chansend", "StressDelay()"},
			{"chan.go", "chanrecv", "StressDelay()"},
			{"chan.go", "closechan", "StressDelay(); defer StressDelay()"},
			{"select.go", "selectgo", "StressDelay()"},
			{"netpoll.go", "poll_runtime_pollReset", "StressDelay()"}, // precedes each read and write of a socket
		}},
		{"sync", []hook{
			{"mutex.go", "*Mutex.Lock", "stressDelay()"},
			{"mutex.go", "*Mutex.Unlock", "defer stressDelay()"},
			{"rwmutex.go", "*RWMutex.RLock", "stressDelay()"},
			{"waitgroup.go", "*WaitGroup.Add", "stressDelay()"},
		}},
	}
}

// allPatches serves all searches with one build, because each variant of the runtime means compiling every package again.
func allPatches() []patch { return append(idPatches(), delayPatches()...) }

// overlay is the file that go build -overlay reads.
type overlay struct {
	Replace map[string]string
}

// extendOverlay adds patches to an overlay file, which it creates if necessary. It derives the changed files from the installed sources,
// writes them beside the overlay file, and checks that they compile.
func extendOverlay(ctx context.Context, file string, patches []patch) error {
	o := overlay{Replace: map[string]string{}}
	content, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(content, &o)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read the overlay %s: %w", file, err)
	}
	build := []string{"build", "-overlay", file}
	for _, p := range patches {
		if err := o.add(ctx, filepath.Dir(file), p); err != nil {
			return misfit(err)
		}
		build = append(build, p.pkg)
	}
	if content, err = json.Marshal(o); err != nil {
		return err
	}
	if err := os.WriteFile(file, content, 0o600); err != nil {
		return err
	}
	if err := goCommand(ctx, build...).Run(); err != nil {
		return misfit(fmt.Errorf("compile the changed packages: %w", err))
	}
	return nil
}

func misfit(cause error) error {
	return fmt.Errorf("the overlay does not fit this Go or this checkout; adapt overlay.go and added/ in scripts/stress: %w", cause)
}

// add writes the files that a patch changes into dir, and lists them in the overlay.
func (o overlay) add(ctx context.Context, dir string, p patch) error {
	found, err := goCommand(ctx, "list", "-find", "-f", "{{.Dir}}", p.pkg).Output()
	if err != nil {
		return fmt.Errorf("find the package %s: %w", p.pkg, err)
	}
	source := strings.TrimSpace(string(found))
	files, err := p.apply(source)
	if err != nil {
		return err
	}
	for name, content := range files {
		changed := filepath.Join(dir, path.Base(p.pkg)+"-"+name)
		if err := os.WriteFile(changed, content, 0o600); err != nil {
			return err
		}
		o.Replace[filepath.Join(source, name)] = changed
	}
	return nil
}

// apply returns the new and changed files of the package in the directory source, by name.
func (p patch) apply(source string) (map[string][]byte, error) {
	extra, err := added.ReadFile("added/" + path.Base(p.pkg) + ".go.txt")
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{"stress.go": extra}
	for _, h := range p.hooks {
		name := filepath.Join(source, h.file)
		if files[h.file] == nil {
			if files[h.file], err = os.ReadFile(name); err != nil {
				return nil, err
			}
		}
		if files[h.file], err = h.apply(files[h.file]); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	return files, nil
}

func (h hook) apply(source []byte) ([]byte, error) {
	file, err := parser.ParseFile(token.NewFileSet(), h.file, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	for _, declaration := range file.Decls {
		f, ok := declaration.(*ast.FuncDecl)
		if !ok || f.Body == nil || functionName(f) != h.function {
			continue
		}
		position, text := f.Body.Lbrace+1, h.statement+";"
		if h.statement == "" {
			position, text = f.Name.Pos(), "plain"
		}
		return slices.Insert(source, int(position-file.FileStart), []byte(text)...), nil
	}
	return nil, fmt.Errorf("there is no function %s", h.function)
}

func functionName(f *ast.FuncDecl) string {
	if f.Recv == nil {
		return f.Name.Name
	}
	return types.ExprString(f.Recv.List[0].Type) + "." + f.Name.Name
}
