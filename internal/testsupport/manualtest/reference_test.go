package manualtest

import (
	"fmt"
	"go/doc"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"text/template"
)

func TestReference(t *testing.T) {
	functions := template.FuncMap{"figures": measured, "behind": behind, "packages": packageTable}
	maps.Copy(functions, constants{}.functions())
	for _, name := range []string{"limits", "packages", "benchmarks", "performance"} {
		page, err := template.New(name + ".tmpl").Funcs(functions).ParseFiles(filepath.Join("testdata", name+".tmpl"))
		if err != nil {
			t.Fatal(err)
		}
		var text strings.Builder
		if err := page.Execute(&text, nil); err != nil {
			t.Fatal(err)
		}
		CheckText(t, text.String(), filepath.Join(root, "docs", "reference", name+".md"))
	}
	checkSummaries(t)
}

// measured returns a table of bench/figures. With several names, it joins the rows of tables that have the same columns.
func measured(names ...string) (string, error) {
	const head = 2 // lines
	var all []string
	for _, name := range names {
		text, err := os.ReadFile(filepath.Join(root, "bench", "figures", name+".md"))
		if err != nil {
			return "", err
		}
		lines := strings.Split(strings.TrimSpace(string(text)), "\n")
		all = append(all, lines[min(head, len(all)):]...)
	}
	return strings.Join(all, "\n"), nil
}

// packageTable returns a table of the packages in and below some directories, with the first sentence of each package comment.
func packageTable(dirs ...string) (string, error) {
	purposes := map[string]string{}
	visit := func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && d.Name() == "testdata":
			return fs.SkipDir
		case !isSource(name):
			return nil
		}
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root, name), nil, parser.PackageClauseOnly|parser.ParseComments)
		if err != nil {
			return err
		}
		if sentence := new(doc.Package).Synopsis(file.Doc.Text()); sentence != "" {
			purposes[path.Dir(name)] = strings.TrimRight(sentence, ".:") + "."
		}
		return nil
	}
	for _, dir := range dirs {
		if err := fs.WalkDir(os.DirFS(root), dir, visit); err != nil {
			return "", err
		}
	}
	rows := []string{"| package | purpose |", "|---|---|"}
	for _, dir := range slices.Sorted(maps.Keys(purposes)) {
		rows = append(rows, fmt.Sprintf("| `%s` | %s |", dir, strings.ReplaceAll(purposes[dir], "|", `\|`)))
	}
	return strings.Join(rows, "\n"), nil
}

func isSource(name string) bool {
	return strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go")
}
