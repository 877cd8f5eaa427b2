package manualtest

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

const root = "../../.."

var (
	codeSpan       = regexp.MustCompile("`[^`]*`")
	linkTarget     = regexp.MustCompile(`\]\(([^)\s]+)[^)]*\)|^\[[^\]]+\]: +(\S+)`)
	heading        = regexp.MustCompile(`^#{1,6} +(.*)`)
	notInAnchor    = regexp.MustCompile(`\]\([^)]*\)|[^\pL\pN _-]`)
	absoluteTarget = regexp.MustCompile(`^[a-z]+:`)
)

func TestLinks(t *testing.T) {
	for _, problem := range brokenLinks(os.DirFS(root), pages(t)) {
		t.Error(problem)
	}
}

// A reader must find any answer within two pages of the README.
func TestReadmeLinksToEveryPage(t *testing.T) {
	all := pages(t)
	linked := map[string]bool{}
	for _, l := range links("README.md", all["README.md"]) {
		linked[l.file] = true
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if dir := path.Dir(name); path.Dir(dir) == "docs" && dir != "docs/adr" && !linked[name] {
			t.Errorf("README.md does not link to %s", name)
		}
	}
}

func TestBrokenLinks(t *testing.T) {
	const other = "# A `ctl` user's [guide](a.md), 0.4\n## Twice\n## Twice\n```sh\n# comment\n```\n"
	files := fstest.MapFS{"docs/a.md": {}, "docs/b.md": {}, "ui.png": {}}
	for page, want := range map[string]int{
		"[a](b.md) ![b](../ui.png) [c](../docs) [d](https://example.com/x)": 0,
		"[a](b.md#a-ctl-users-guide-04) [b](b.md#twice-1)":                  0,
		"# Here\n[`a`](#here)":                        0,
		"`f[T](x)`\n  ```go\n  f[T](x)\n  ```":        0,
		"[a](c.md) [b](../../outside.md)":             2,
		"[a](b.md#comment) [b](b.md#twice-2) [c](#x)": 3,
		"[a]: c.md": 1,
	} {
		if got := brokenLinks(files, map[string]string{"docs/a.md": page, "docs/b.md": other}); len(got) != want {
			t.Errorf("%q: got %q, want %d problems", page, got, want)
		}
	}
}

func brokenLinks(files fs.FS, all map[string]string) (problems []string) {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		for _, l := range links(name, all[name]) {
			target, isPage := all[l.file]
			if _, err := fs.Stat(files, l.file); err != nil {
				problems = append(problems, fmt.Sprintf("%s:%d: %s does not exist", name, l.line, l.file))
			} else if isPage && l.anchor != "" && !anchors(target)[l.anchor] {
				problems = append(problems, fmt.Sprintf("%s:%d: %s has no heading #%s", name, l.line, l.file, l.anchor))
			}
		}
	}
	return problems
}

// link is a relative link. Its file is relative to the root of the repository.
type link struct {
	line         int
	file, anchor string
}

func links(name, text string) (found []link) {
	for i, line := range proseLines(text) {
		for _, match := range linkTarget.FindAllStringSubmatch(codeSpan.ReplaceAllString(line, ""), -1) {
			target := match[1] + match[2]
			if absoluteTarget.MatchString(target) {
				continue
			}
			relative, anchor, _ := strings.Cut(target, "#")
			file := name
			if relative != "" {
				file = path.Join(path.Dir(name), relative)
			}
			found = append(found, link{i + 1, file, anchor})
		}
	}
	return found
}

// anchors returns the anchors that GitHub gives to the headings of a page.
func anchors(text string) map[string]bool {
	found := map[string]bool{}
	for _, line := range proseLines(text) {
		match := heading.FindStringSubmatch(line)
		if match == nil {
			continue
		}
		base := strings.ReplaceAll(strings.ToLower(notInAnchor.ReplaceAllString(match[1], "")), " ", "-")
		anchor := base
		for n := 1; found[anchor]; n++ {
			anchor = fmt.Sprintf("%s-%d", base, n)
		}
		found[anchor] = true
	}
	return found
}

// proseLines returns the lines of a page. Those of code blocks are empty.
func proseLines(text string) []string {
	lines := strings.Split(text, "\n")
	inCode := false
	for i, line := range lines {
		isFence := strings.HasPrefix(strings.TrimSpace(line), "```")
		if isFence {
			inCode = !inCode
		}
		if isFence || inCode {
			lines[i] = ""
		}
	}
	return lines
}

// pages returns the text of the repository's Markdown files, by path.
func pages(t *testing.T) map[string]string {
	t.Helper()
	files, all := os.DirFS(root), map[string]string{}
	err := fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains([]string{".git", "bin", "dist", "node_modules"}, d.Name()):
			return fs.SkipDir
		case d.IsDir() || path.Ext(name) != ".md":
			return nil
		}
		text, err := fs.ReadFile(files, name)
		all[name] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}
