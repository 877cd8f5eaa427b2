package manual

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestSection(t *testing.T) {
	const want = `"A disk is full" in /usr/share/doc/holdfast/docs/operate/runbooks.md (or under /usr/local)`
	if got := Section("A disk is full", "operate/runbooks.md"); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestNamedPagesAndSectionsExist(t *testing.T) {
	module := os.DirFS("../../..")
	call := regexp.MustCompile(`manual\.(?:Page\(|Section\("([^"]+)", )"([^"]+)"\)`)
	calls := 0
	visit := func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".go") {
			return err
		}
		source, err := fs.ReadFile(module, name)
		for _, match := range call.FindAllStringSubmatch(string(source), -1) {
			calls++
			title, page := match[1], match[2]
			text, err := fs.ReadFile(module, "docs/"+page)
			lacksSection := title != "" && !strings.Contains(string(text), "# "+title+"\n")
			if err != nil || lacksSection {
				t.Errorf("%s: the manual does not have %s", name, match[0])
			}
		}
		return err
	}

	for _, dir := range []string{"client", "cmd", "internal", "manager"} {
		if err := fs.WalkDir(module, dir, visit); err != nil {
			t.Fatal(err)
		}
	}
	if calls == 0 {
		t.Error("found no message that names a page")
	}
}
