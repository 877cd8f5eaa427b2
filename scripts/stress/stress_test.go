package main

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// fakePackage returns a package whose test binary is a shell script.
func fakePackage(t *testing.T, name, script string) testPackage {
	t.Helper()
	p := testPackage{path: "example/" + name, dir: t.TempDir(), binary: filepath.Join(t.TempDir(), name+".test")}
	if err := os.WriteFile(p.binary, []byte("#!/bin/sh\n"+script+"\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	return p
}

func TestListsFailures(t *testing.T) {
	packages := []testPackage{
		fakePackage(t, "good", `[ "$GOMAXPROCS" -ge 1 ] && echo "$*" | grep -q 'test.short .*test.shuffle=[0-9]'`),
		fakePackage(t, "bad", `printf -- '--- FAIL: TestOne (0.1s)\n    --- FAIL: TestOne/part\n--- FAIL: TestTwo (0.1s)\n'; exit 1`),
		fakePackage(t, "crashes", `echo 'panic: oops'; exit 2`),
	}
	var out strings.Builder
	o := options{workers: 2, logs: t.TempDir(), out: &out}
	if err := stress(t.Context(), o, packages); err == nil {
		t.Error("failed runs are no error")
	}
	const list = "   1 × example/bad TestOne\n   1 × example/bad TestTwo\n   1 × example/crashes (crash-or-timeout)\n"
	if got := out.String(); !strings.Contains(got, "3 runs of 3 packages") || !strings.HasSuffix(got, "s\n"+list) {
		t.Errorf("the output is:\n%s", got)
	}
	logs, err := filepath.Glob(filepath.Join(o.logs, "crashes-*.log"))
	if err != nil || len(logs) != 1 {
		t.Fatalf("the logs are %v: %v", logs, err)
	}
	log, err := os.ReadFile(logs[0])
	if err != nil || !strings.HasPrefix(string(log), "GOMAXPROCS=") || !strings.Contains(string(log), "oops") {
		t.Errorf("the log lacks the command or the output: %s, %v", log, err)
	}
	if err := stress(t.Context(), o, packages[:1]); err != nil {
		t.Errorf("a package that passes: %v", err)
	}
}

func TestInterruptedRunIsNoSuccess(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	o := options{workers: 1, logs: t.TempDir(), out: new(strings.Builder)}
	if err := stress(ctx, o, []testPackage{fakePackage(t, "good", "true")}); err == nil {
		t.Error("no error")
	}
}
