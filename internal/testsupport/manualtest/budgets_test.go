package manualtest

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"unicode"
)

// budgets returns the number of words that each written page may have. Before you raise one, try to leave something out, or to move it
// into the reference, the help of a flag or a doc comment.
func budgets() map[string]int {
	return map[string]int{
		"README.md":                          710,
		"docs/operate/install.md":            1010,
		"docs/operate/runbooks.md":           1530,
		"docs/operate/machines.md":           660,
		"docs/operate/backup.md":             690,
		"docs/operate/monitoring.md":         410,
		"docs/operate/security.md":           1080,
		"docs/operate/upgrade.md":            1910,
		"docs/swarm/docker.md":               620,
		"docs/swarm/migrate.md":              1120,
		"docs/swarm/follow.md":               400,
		"docs/swarm/platforms.md":            350,
		"docs/deploy/services.md":            1160,
		"docs/deploy/stacks.md":              930,
		"docs/deploy/ci.md":                  460,
		"docs/deploy/networks.md":            410,
		"docs/deploy/volumes.md":             760,
		"docs/deploy/exec.md":                270,
		"docs/deploy/ui.md":                  320,
		"docs/program/store.md":              1340,
		"docs/program/controllers.md":        970,
		"docs/program/other-languages.md":    930,
		"docs/reference/orchestration.md":    4570,
		"docs/reference/compose.md":          1280,
		"docs/reference/differences.md":      1440,
		"docs/reference/consistency.md":      2040,
		"docs/reference/recovery.md":         1260,
		"docs/reference/access.md":           1130,
		"docs/reference/earlier-releases.md": 2380,
		"docs/reference/glossary.md":         720,
		"docs/reference/performance.md":      640,
		"docs/contribute/architecture.md":    2130,
		"docs/contribute/testing.md":         840,
		"docs/contribute/compatibility.md":   350,

		// These pages only point to others. Messages and alert rules of releases name them.
		"docs/monitoring.md":         60,
		"docs/operations.md":         60,
		"docs/upgrade.md":            60,
		"docs/upgrade-from-0.0.1.md": 60,
	}
}

// wholeBudget is less than the sum of the pages' budgets, so not all pages can grow.
const wholeBudget = 36_520

func TestBudgets(t *testing.T) {
	all, limits := pages(t), budgets()
	total := 0
	for _, name := range slices.Sorted(maps.Keys(all)) {
		words := countWords(all[name])
		limit, listed := limits[name]
		switch {
		case !listed && needsBudget(name, all[name]):
			t.Errorf("%s has no budget; add one to budgets", name)
		case !listed:
			continue
		case words > limit:
			t.Errorf("%s has %d words, but its budget is %d", name, words, limit)
		default:
			t.Logf("%5d of %5d  %s", words, limit, name)
		}
		total += words
	}
	t.Logf("%d words in all", total)
	if total > wholeBudget {
		t.Errorf("the manual has %d words, but its budget is %d", total, wholeBudget)
	}
	for _, name := range slices.Sorted(maps.Keys(limits)) {
		if _, exists := all[name]; !exists {
			t.Errorf("%s has a budget, but does not exist", name)
		}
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
