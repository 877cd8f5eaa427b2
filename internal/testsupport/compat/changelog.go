package compat

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// Break is a promise of the last release that the checkout no longer keeps.
type Break struct {
	Text   string   // the line of the baseline, or of apidiff's report
	Name   string   // how the changelog names it; "" if nothing can excuse it
	Within []string // the names of what contains it, such as the command of a flag
}

// String describes the break, and says how to name it.
func (b Break) String() string {
	if b.Name == "" {
		return b.Text + " (may be stored, so the changelog cannot excuse it)"
	}
	return fmt.Sprintf("%s (name it as `%s`)", b.Text, b.Name)
}

// Unnamed returns the breaks that a changelog file does not name. The name of something that contains a break counts only if that is
// broken too. So `ctl service` excuses the flags of that command only if the command is gone.
func Unnamed(changelog string, breaks []Break) ([]Break, error) {
	text, err := os.ReadFile(changelog)
	if err != nil {
		return nil, err
	}
	named := namesIn(string(text))

	excused := map[string]bool{}
	for _, b := range breaks {
		excused[b.Name] = slices.Contains(named, b.Name)
	}

	isExcused := func(name string) bool { return excused[name] }
	return slices.DeleteFunc(slices.Clone(breaks), func(b Break) bool {
		return isExcused(b.Name) || slices.ContainsFunc(b.Within, isExcused)
	}), nil
}

// namesIn returns the code spans in the first sentence of each item under "Needs action", in the newest section of a changelog. The other
// sentences are the upgrade step, whose names still work. An item without such a step names nothing.
func namesIn(changelog string) (names []string) {
	_, newest, _ := strings.Cut(changelog, "\n## ")
	newest, _, _ = strings.Cut(newest, "\n## ")
	_, list, _ := strings.Cut(newest, "\n### Needs action\n")
	list, _, _ = strings.Cut(list, "\n### ")

	firstSentence := regexp.MustCompile("^(?:`[^`]*`|[^`])*?\\. ")
	codeSpan := regexp.MustCompile("`([^`]+)`")
	for _, item := range strings.Split(list, "\n* ")[1:] {
		item, _, _ = strings.Cut(item, "\n\n")
		sentence := firstSentence.FindString(strings.Join(strings.Fields(item), " "))
		for _, span := range codeSpan.FindAllStringSubmatch(sentence, -1) {
			names = append(names, span[1])
		}
	}
	return names
}
