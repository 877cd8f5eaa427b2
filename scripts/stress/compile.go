package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// testPackage is a package whose tests are compiled.
type testPackage struct {
	path   string // the import path
	dir    string // where its tests expect to run
	binary string
}

// compile builds the test binaries of packages in a directory. Linking them only once leaves the time to the tests.
func compile(ctx context.Context, dir string, patterns []string) ([]testPackage, error) {
	const withTests = "{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}} {{.Dir}}{{end}}"
	list, err := goCommand(ctx, append([]string{"list", "-f", withTests}, patterns...)...).Output()
	if err != nil {
		return nil, fmt.Errorf("list the packages: %w", err)
	}
	var packages []testPackage
	for line := range strings.Lines(string(list)) {
		var p testPackage
		p.path, p.dir, _ = strings.Cut(strings.TrimSpace(line), " ")
		// Tests take their package's name from the name of the binary.
		p.binary = filepath.Join(dir, p.path, filepath.Base(p.path)+".test")
		if err := goCommand(ctx, "test", "-c", "-vet=off", "-ldflags=-w", "-o", p.binary, p.path).Run(); err != nil {
			return nil, fmt.Errorf("compile the tests of %s: %w", p.path, err)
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
	cmd.Stderr = os.Stderr
	return cmd
}
