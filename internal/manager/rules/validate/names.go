package validate

import (
	"fmt"
	"strings"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/errcode"
)

// NameRule describes the valid names of a kind.
type NameRule struct {
	Max   int
	inner string // other characters that are allowed, but not as the first or last one
	text  string // the rule, for error messages
}

// DNSName returns the rule for services and networks.
func DNSName() NameRule {
	return NameRule{63, "-_", "letters, digits, - and _, and begin and end with a letter or digit"}
}

// DataName returns the rule for secrets and configs.
func DataName() NameRule {
	return NameRule{64, "-_.", "letters, digits, -, _ and ., and begin and end with a letter or digit"}
}

// Check checks a name.
func (r NameRule) Check(path, name string) error {
	switch {
	case name == "":
		return errcode.Empty.At(path)
	case len(name) > r.Max:
		e := errcode.NameTooLong.At(path, len(name), r.Max)
		e.Max = fmt.Sprintf("%d characters", r.Max)
		return e
	}
	for i := range len(name) {
		if isAlphanumeric(name[i]) || strings.IndexByte(r.inner, name[i]) >= 0 && i > 0 && i < len(name)-1 {
			continue
		}
		return errcode.InvalidName.At(path, name).WithHint("use %s", r.text)
	}
	return nil
}

func isLetter(c byte) bool       { return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' }
func isDigit(c byte) bool        { return c >= '0' && c <= '9' }
func isAlphanumeric(c byte) bool { return isLetter(c) || isDigit(c) }

// Annotations checks a name and labels.
func Annotations(path string, a *api.Annotations, r NameRule) error {
	if err := r.Check(path+".name", a.Name); err != nil {
		return err
	}
	return Labels(path, a)
}

// Labels checks the keys of labels and indices.
func Labels(path string, a *api.Annotations) error {
	if _, ok := a.Labels[""]; ok {
		return errkind.Field(path+".labels", "has an empty key")
	}
	for i, x := range a.Indices {
		if x.GetKey() == "" {
			return errcode.Empty.At(fmt.Sprintf("%s.indices[%d].key", path, i))
		}
	}
	return nil
}

// maxResourceName is the maximum length of a resource's name.
const maxResourceName = 253

// ResourceName returns the rule for resources.
func ResourceName() NameRule {
	return NameRule{maxResourceName, "-_./", "letters, digits, -, _, . and /, and begin and end with a letter or digit"}
}
