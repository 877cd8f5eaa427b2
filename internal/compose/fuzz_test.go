package compose

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// FuzzLoad checks that Load returns either a request, with an equivalent effective file, or an error of one line.
func FuzzLoad(f *testing.F) {
	for _, test := range keyTests {
		f.Add(test.file)
	}
	seeds, err := filepath.Glob(filepath.Join("testdata", "*.golden.json")) // JSON is valid YAML
	if err != nil {
		f.Fatal(err)
	}
	for _, name := range seeds {
		content, err := os.ReadFile(name)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(string(content))
	}
	f.Add("services: {web: {image: &a x, command: *a, secrets: [{target: 5}]}}\n---\nservices: {web: {command: !reset }}")
	f.Add("a: &a [x, x]\nb: &b [*a, *a]\nc: [*b, *b]")
	dir := f.TempDir()
	writeFile(f, dir, "data.txt", "canary")
	f.Fuzz(func(t *testing.T, text string) {
		// The files may name any path, so skip those that would read files of this machine.
		for _, key := range []string{"file", "include", "extends", "path"} {
			if strings.Contains(text, key) {
				return
			}
		}
		o := Options{
			Files: []string{"-"}, Stdin: strings.NewReader(text), Dir: dir,
			Env: []string{"A=1", "EMPTY="}, Stack: "s",
		}
		result, err := Load(t.Context(), o)
		if err != nil {
			if strings.Contains(err.Error(), "\n") || strings.Contains(err.Error(), "canary") {
				t.Errorf("error: %q", err)
			}
			return
		}
		if _, err := result.Request.Marshal(); err != nil {
			t.Error(err)
		}
		for _, w := range result.Warnings {
			if strings.Contains(w, "\n") {
				t.Errorf("warning: %q", w)
			}
		}
		if len(result.Request.Services) > 0 { // without services the effective file may be empty
			sameAgain(t, o, result)
		}
	})
}
