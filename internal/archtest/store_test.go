package archtest

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// storeParts lists the packages below manager/state/store/internal. Each may import only those before it. The first three are containers
// that know nothing of the store.
func storeParts() []string {
	return []string{
		"opaque", "keyset", "lazymap",
		"records", "indexes", "changelog", "versions", "requests", "usage", "timeleft", "labelindex", "tallies", "batch", "pipeline",
	}
}

func TestOrderOfStoreParts(t *testing.T) {
	const store, parts = "manager/state/store", "manager/state/store/internal/"
	var found []string
	for _, pkg := range packages(t) {
		name, isPart := strings.CutPrefix(pkg.path, parts)
		if !isPart {
			continue
		}
		found = append(found, name)

		allowed := storeParts()[:max(slices.Index(storeParts(), name), 0)]
		for _, imported := range pkg.imports {
			if under(imported, store) && !slices.Contains(allowed, strings.TrimPrefix(imported, parts)) {
				t.Errorf("%s must not import %s, but only the parts %q", pkg.path, imported, allowed)
			}
		}
	}

	slices.Sort(found)
	if want := slices.Sorted(slices.Values(storeParts())); !slices.Equal(found, want) {
		t.Errorf("the store has the parts %q, but storeParts lists %q", found, want)
	}
}

// A reader finds their way by the store's package comment, so it must name each part and each file.
func TestStoreCommentIsComplete(t *testing.T) {
	const dir, containers = "../../manager/state/store", 3
	comment, err := os.ReadFile(dir + "/doc.go")
	if err != nil {
		t.Fatal(err)
	}
	own, _, _ := strings.Cut(string(comment), "# Elsewhere")
	matches := func(pattern string) (all []string) {
		for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(own, -1) {
			all = append(all, match[1])
		}
		return all
	}

	if listed, want := matches(`(?m)^//   - (\w+):`), storeParts()[containers:]; !slices.Equal(listed, want) {
		t.Errorf("the comment lists the parts %q, want %q", listed, want)
	}

	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	var files []string
	for _, e := range entries {
		if name := e.Name(); strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go") && name != "doc.go" {
			files = append(files, name)
		}
	}
	if listed := slices.Sorted(slices.Values(matches(`(?m)^//   - (\w+\.go):`))); !slices.Equal(listed, files) {
		t.Errorf("the comment lists the files %q, want %q", listed, files)
	}
}
