package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// testPackage is a package whose tests are compiled.
type testPackage struct {
	path         string // the import path
	dir          string // where its tests expect to run
	binary       string
	vocabularies []vocabulary
}

// compile builds the test binaries of packages in a directory, with patches. Linking them only once leaves the time to the tests.
func compile(ctx context.Context, dir string, patches []patch, patterns []string) ([]testPackage, error) {
	overlayFile := filepath.Join(dir, "overlay.json")
	if err := extendOverlay(ctx, overlayFile, patches); err != nil {
		return nil, err
	}
	// With -export, one command compiles all dependencies in parallel.
	args := []string{"list", "-overlay", overlayFile, "-export", "-json=ImportPath,Dir,TestGoFiles,XTestGoFiles,Export"}
	list, err := goCommand(ctx, append(args, patterns...)...).Output()
	if err != nil {
		return nil, fmt.Errorf("compile the packages: %w", err)
	}
	var packages []testPackage
	for decoder := json.NewDecoder(bytes.NewReader(list)); decoder.More(); {
		var listed struct {
			ImportPath, Dir           string
			TestGoFiles, XTestGoFiles []string
		}
		if err := decoder.Decode(&listed); err != nil {
			return nil, fmt.Errorf("read the list of packages: %w", err)
		}
		testFiles := append(listed.TestGoFiles, listed.XTestGoFiles...)
		if len(testFiles) == 0 {
			continue
		}
		p := testPackage{path: listed.ImportPath, dir: listed.Dir}
		// Tests take their package's name from the name of the binary.
		p.binary = filepath.Join(dir, p.path, filepath.Base(p.path)+".test")
		if err := goCommand(ctx, "test", "-c", "-overlay", overlayFile, "-vet=off", "-ldflags=-w", "-o", p.binary, p.path).Run(); err != nil {
			return nil, fmt.Errorf("compile the tests of %s: %w", p.path, err)
		}
		if p.vocabularies, err = readVocabularies(p.dir, testFiles); err != nil {
			return nil, fmt.Errorf("read the words of %s: %w", p.path, err)
		}
		packages = append(packages, p)
	}
	if len(packages) == 0 {
		return nil, errors.New("none of the packages has tests")
	}
	return packages, nil
}

func goCommand(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, cmp.Or(os.Getenv("GO"), "go"), args...)
	cmd.Env = append(os.Environ(), "GOGC=400") // the compiler is faster with more memory
	cmd.Stderr = os.Stderr
	return cmd
}
