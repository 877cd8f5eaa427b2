package compose

import (
	"fmt"
	"slices"
	"strings"
)

// report collects the warnings of Load. Repeated warnings are reported once.
type report struct {
	lines  []string
	keys   []string // paths of ignored keys
	unsets []string // names of variables that are not set, wherever they are used
}

func (r *report) clone() *report {
	return &report{lines: slices.Clone(r.lines), keys: slices.Clone(r.keys), unsets: slices.Clone(r.unsets)}
}

// ignored reports a key that stacks do not support.
func (r *report) ignored(path string) {
	r.warn(path + ": not supported, ignored")
	r.keys = append(r.keys, path)
}

// ignoredBecause reports a key that is ignored for another reason.
func (r *report) ignoredBecause(path, why string) {
	r.warn(fmt.Sprintf("%s: ignored: %s", path, why))
	r.keys = append(r.keys, fmt.Sprintf("%s (%s)", path, why))
}

// oneLine escapes the line breaks that a quoted key may contain.
func oneLine(text string) string { return strings.ReplaceAll(text, "\n", `\n`) }

// unset notes a variable that is not set. Whether that deserves a warning depends on where it is used.
func (r *report) unset(variable string) { r.unsets = append(r.unsets, variable) }

// literal reports a $ in the default value of a variable. Compose would replace it, but Docker's stacks do not.
func (r *report) literal(variable string) {
	r.warn(fmt.Sprintf("variable %s: the $ in its default value is taken literally", variable))
}

func (r *report) warn(line string) { r.lines = append(r.lines, line) }

// warnings returns all warnings, sorted.
func (r *report) warnings() []string { return distinct(r.lines) }

// ignoredKeys returns the paths of all ignored keys, sorted.
func (r *report) ignoredKeys() []string { return distinct(r.keys) }

// distinct sorts lines and removes duplicates.
func distinct(lines []string) []string {
	slices.Sort(lines)
	return slices.Compact(lines)
}
