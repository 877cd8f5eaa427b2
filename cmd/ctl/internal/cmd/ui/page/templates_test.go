package page

import (
	"io/fs"
	"regexp"
	"strings"
	"testing"
)

// A screen reader needs a header for each column, and the keyboard must reach a table that scrolls in a narrow window.
func TestTablesAreAccessible(t *testing.T) {
	names, err := fs.Glob(files, "templates/*.html")
	if err != nil || len(names) == 0 {
		t.Fatalf("found no templates: %v", err)
	}
	emptyHeader, scrolling := regexp.MustCompile(`<th( [^>]*)?>\s*</th>`), regexp.MustCompile(`<[^<>]*class="[^"]*\bscroll\b[^>]*>`)
	for _, name := range names {
		text, err := files.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if emptyHeader.Match(text) {
			t.Errorf("%s has an empty table header", name)
		}
		for _, tag := range scrolling.FindAllString(string(text), -1) {
			if !strings.Contains(tag, `tabindex="0"`) {
				t.Errorf("%s: %s cannot get the focus", name, tag)
			}
		}
	}
}
