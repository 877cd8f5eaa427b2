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
	o := options{selection: selection{search: searchLoad}, workers: 2, busy: 1, logs: t.TempDir(), out: &out}
	if err := stress(t.Context(), o, packages); err == nil {
		t.Error("failed runs are no error")
	}
	const list = "   1 × example/bad TestOne (load)\n   1 × example/bad TestTwo (load)\n   1 × example/crashes (crash-or-timeout) (load)\n"
	if got := out.String(); !strings.Contains(got, "load: 3 runs\n3 packages") || !strings.HasSuffix(got, "s\n"+list) {
		t.Errorf("the output is:\n%s", got)
	}
	logs, err := filepath.Glob(filepath.Join(o.logs, "crashes-*.log"))
	if err != nil || len(logs) != 1 {
		t.Fatalf("the logs are %v: %v", logs, err)
	}
	const command = "make stress PACKAGES=example/crashes SEARCH=load SEED="
	log, err := os.ReadFile(logs[0])
	if err != nil || !strings.HasPrefix(string(log), command) || !strings.Contains(string(log), "oops") {
		t.Errorf("the log lacks the command or the output: %s, %v", log, err)
	}
	if err := stress(t.Context(), o, packages[:1]); err != nil {
		t.Errorf("a package that passes: %v", err)
	}
}

func TestSearchesTakeTurns(t *testing.T) {
	const passes = "true"
	packages := []testPackage{fakePackage(t, "a", passes), fakePackage(t, "b", passes), fakePackage(t, "c", passes)}
	var out strings.Builder
	err := stress(t.Context(), options{workers: 1, logs: t.TempDir(), out: &out}, packages)
	if err != nil || !strings.Contains(out.String(), "ids: 1 runs\ndelays: 1 runs\nload: 1 runs\n") {
		t.Errorf("%v; the output is:\n%s", err, &out)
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
