package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/internal/testsupport/prereq"
)

func TestHooksKeepTheLines(t *testing.T) {
	const source = "package p\n\nfunc f() {\n}\n\nfunc (m *M) f() {\n}\n"
	for h, want := range map[hook]string{
		{function: "f", statement: "g()"}:    "package p\n\nfunc f() {g();\n}\n\nfunc (m *M) f() {\n}\n",
		{function: "*M.f", statement: "g()"}: "package p\n\nfunc f() {\n}\n\nfunc (m *M) f() {g();\n}\n",
		{function: "*M.f"}:                   "package p\n\nfunc f() {\n}\n\nfunc (m *M) plainf() {\n}\n",
	} {
		if got, err := h.apply([]byte(source)); err != nil || string(got) != want {
			t.Errorf("%v: got %q, %v; want %q", h, got, err, want)
		}
	}
}

// This finds a function that a newer Go has renamed, without compiling the runtime.
func TestHooksFitTheInstalledGo(t *testing.T) {
	prereq.Long(t)
	o := overlay{Replace: map[string]string{}}
	for _, p := range allPatches() {
		if err := o.add(t.Context(), t.TempDir(), p); err != nil {
			t.Error(err)
		}
	}
}

func TestMisfitIsExplained(t *testing.T) {
	prereq.Long(t)
	for cause, h := range map[string]hook{
		"there is no function Gone":    {"id.go", "Gone", ""},
		"gone.go":                      {"gone.go", "New", ""},
		"compile the changed packages": {"id.go", "New", "gone()"},
	} {
		err := extendOverlay(t.Context(), filepath.Join(t.TempDir(), "overlay.json"), []patch{{"holdfast/internal/model/id", []hook{h}}})
		if err == nil || !strings.Contains(err.Error(), "does not fit") || !strings.Contains(err.Error(), cause) {
			t.Errorf("%v: got %v, want an error about %q", h, err, cause)
		}
	}
}

// scripts/test-binaries needs the relay and the patches in one overlay.
func TestExtendKeepsEntries(t *testing.T) {
	prereq.Long(t)
	file := filepath.Join(t.TempDir(), "overlay.json")
	if err := os.WriteFile(file, []byte(`{"Replace": {"relay.gz": "built.gz"}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := extendOverlay(t.Context(), file, idPatches()); err != nil {
		t.Fatal(err)
	}
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var o overlay
	if err := json.Unmarshal(content, &o); err != nil || o.Replace["relay.gz"] != "built.gz" || len(o.Replace) != 3 {
		t.Errorf("the overlay is %s, %v", content, err)
	}
}
