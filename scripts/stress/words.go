package main

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const (
	// A given word of four characters is in one of 80,000 IDs. Longer words are too rare to matter, and plain repetition finds single
	// characters.
	shortestWord, longestWord = 2, 4

	// wordsPerRun is small, because an ID has room for only three words.
	wordsPerRun = 6

	// highestBeginning is how the highest ID begins. added/id.go.txt has the same rule.
	highestBeginning = "f5lx"
)

// vocabulary is the words that some tests may look for.
type vocabulary struct {
	tests []string // empty if the words are those of helpers and scripts, which any test of the package may use
	words []string
}

// readVocabularies returns one vocabulary for each file of tests, and one for the helpers and scripts of the package. A whole package has
// so many words that a test would rarely meet its own.
func readVocabularies(dir string, testFiles []string) ([]vocabulary, error) {
	shared, err := scriptWords(filepath.Join(dir, "testdata"))
	if err != nil {
		return nil, err
	}
	var all []vocabulary
	for _, name := range testFiles {
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		if v := vocabularyOf(file); len(v.tests) > 0 {
			all = append(all, v)
		} else {
			shared = append(shared, v.words...)
		}
	}
	all = append(all, vocabulary{words: shared})
	return slices.DeleteFunc(all, func(v vocabulary) bool { return len(v.words) == 0 }), nil
}

// vocabularyOf returns the tests of a file, and the words of its string literals.
func vocabularyOf(file *ast.File) (v vocabulary) {
	ast.Inspect(file, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.ImportSpec:
			return false
		case *ast.FuncDecl:
			if name := node.Name.Name; node.Recv == nil && strings.HasPrefix(name, "Test") && name != "TestMain" {
				v.tests = append(v.tests, name)
			}
		case *ast.CallExpr:
			return !reportsFailure(node)
		case *ast.BasicLit:
			if text, err := strconv.Unquote(node.Value); err == nil {
				v.words = append(v.words, wordsIn(text)...)
			}
		}
		return true
	})
	return v
}

// reportsFailure reports whether a call is one like t.Errorf. No test looks for the words of those messages, and there are many.
func reportsFailure(call *ast.CallExpr) bool {
	method, ok := call.Fun.(*ast.SelectorExpr)
	return ok && slices.Contains([]string{"Error", "Errorf", "Fatal", "Fatalf", "Log", "Logf"}, method.Sel.Name)
}

// scriptWords returns the words of those lines of test scripts that expect a failure, an absence or a count. An ID can add a match to a
// text, but cannot take one away.
func scriptWords(dir string) (words []string, err error) {
	strict := regexp.MustCompile(`(?m)^(?:! \S+|exits|\S+ -count=\d+) (.*)`)
	err = filepath.WalkDir(dir, func(name string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(name) != ".txtar" {
			return err
		}
		script, err := os.ReadFile(name)
		for _, line := range strict.FindAllStringSubmatch(string(script), -1) {
			words = append(words, wordsIn(line[1])...)
		}
		return err
	})
	if os.IsNotExist(err) {
		return nil, nil
	}
	return words, err
}

// wordsIn returns the words of a text that an ID can spell. "Name" and "%02d" have none.
func wordsIn(text string) []string {
	separates := func(r rune) bool { return !isDigitOfID(r) && (r < 'A' || r > 'Z') && r != '%' }
	return slices.DeleteFunc(strings.FieldsFunc(text, separates), func(word string) bool { return !isWord(word) })
}

func isWord(word string) bool {
	return len(word) >= shortestWord && len(word) <= longestWord && !strings.ContainsFunc(word, func(r rune) bool { return !isDigitOfID(r) })
}

func isDigitOfID(r rune) bool { return r >= '0' && r <= '9' || r >= 'a' && r <= 'z' }

// draw returns the words for one run. It prefers short words, which real IDs spell most often. The first word is one that an ID can begin
// with, if there is any.
func (v vocabulary) draw(random *rand.Rand) []string {
	words := slices.Compact(slices.Sorted(slices.Values(v.words)))
	rank := map[string]float64{}
	for _, word := range words {
		rank[word] = random.ExpFloat64() * math.Pow(2, float64(len(word))) // each further character halves the chance to be first
	}
	slices.SortFunc(words, func(a, b string) int { return cmp.Compare(rank[a], rank[b]) })
	if i := slices.IndexFunc(words, func(word string) bool { return word < highestBeginning }); i > 0 {
		words[0], words[i] = words[i], words[0]
	}
	return words[:min(len(words), wordsPerRun)]
}
