package rules

import (
	"fmt"
	"strings"

	"holdfast/api"
	"holdfast/errkind"
)

// nameRule describes the valid names of a kind.
type nameRule struct {
	max   int
	inner string // other characters that are allowed, but not as the first or last one
	text  string // the rule, for error messages
}

// dnsName returns the rule for services and networks.
func dnsName() nameRule {
	return nameRule{63, "-_", "letters, digits, - and _, and begin and end with a letter or digit"}
}

// dataName returns the rule for secrets and configs.
func dataName() nameRule {
	return nameRule{64, "-_.", "letters, digits, -, _ and ., and begin and end with a letter or digit"}
}

func (r nameRule) check(path, name string) error {
	switch {
	case name == "":
		return errkind.Field(path, "is empty")
	case len(name) > r.max:
		e := errkind.Field(path, "has %d characters, at most %d are allowed", len(name), r.max)
		e.Max = fmt.Sprintf("%d characters", r.max)
		return e
	}
	for i := range len(name) {
		if isAlphanumeric(name[i]) || strings.IndexByte(r.inner, name[i]) >= 0 && i > 0 && i < len(name)-1 {
			continue
		}
		return errkind.Field(path, "%q is not a valid name", name).WithHint("use %s", r.text)
	}
	return nil
}

func isLetter(c byte) bool       { return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' }
func isDigit(c byte) bool        { return c >= '0' && c <= '9' }
func isAlphanumeric(c byte) bool { return isLetter(c) || isDigit(c) }

// checkAnnotations checks a name and labels.
func checkAnnotations(path string, a *api.Annotations, r nameRule) error {
	if err := r.check(path+".name", a.Name); err != nil {
		return err
	}
	return checkLabels(path, a)
}

func checkLabels(path string, a *api.Annotations) error {
	if _, ok := a.Labels[""]; ok {
		return errkind.Field(path+".labels", "has an empty key")
	}
	for i, x := range a.Indices {
		if x.GetKey() == "" {
			return errkind.Field(fmt.Sprintf("%s.indices[%d].key", path, i), "is empty")
		}
	}
	return nil
}
