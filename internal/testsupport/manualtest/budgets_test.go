package manualtest

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"unicode"
)

// budget is the number of words that all written pages together may have. To make room, say each thing once. Do not compress a rule until
// it is hard to read.
const budget = 36_000

func TestBudget(t *testing.T) {
	all, total := pages(t), 0
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if name == "README.md" || needsBudget(name, all[name]) {
			words := countWords(all[name])
			t.Logf("%5d  %s", words, name)
			total += words
		}
	}

	t.Logf("%d words in all", total)
	if total > budget {
		t.Errorf("the manual has %d words, but its budget is %d", total, budget)
	}
}

func TestCountWords(t *testing.T) {
	const page = "# A title\n\n| one | 2 |\n|---|---|\n\n* `ctl --help`\n\n```sh\nmake\n```\n"
	if got, want := countWords(page), 8; got != want {
		t.Errorf("got %d words, want %d", got, want)
	}
}

// needsBudget reports whether a page is a written page of the manual.
func needsBudget(name, text string) bool {
	const head = 200 // the mark of a generated page follows its title
	generated := strings.Contains(text[:min(len(text), head)], "<!-- Generated")
	return strings.HasPrefix(name, "docs/") && !strings.HasPrefix(name, "docs/adr/") && !generated
}

// countWords counts the tokens that have a letter or a digit, including those in code blocks.
func countWords(text string) (n int) {
	for token := range strings.FieldsSeq(text) {
		if strings.ContainsFunc(token, func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }) {
			n++
		}
	}
	return n
}
