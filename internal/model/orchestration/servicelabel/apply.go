package servicelabel

import (
	"cmp"
	"fmt"
	"strings"

	"holdfast/api"
)

// Finding is what is wrong with a label.
type Finding struct{ Label, Why string }

// Any reports whether a spec has a label that can be one of ours. Most specs have none, and nothing else in this package changes those.
func Any(spec *api.ServiceSpec) bool {
	if spec == nil {
		return false
	}
	for label := range spec.Annotations.Labels {
		if strings.HasPrefix(label, prefix) {
			return true
		}
	}
	return false
}

// Apply sets the fields of a spec as its labels say. old is the spec that it replaces, or nil. The spec may be a shallow copy.
//
// It skips the labels that have a bad value, or that contradict a new value of their field, and returns them. A bad value that old has,
// too, is skipped but not returned: migrated or adopted services have labels that nobody has checked, and those
// must block no change.
func Apply(old, spec *api.ServiceSpec) (faults []Finding) {
	if !Any(spec) {
		return nil
	}
	old = cmp.Or(old, &api.ServiceSpec{})
	for _, o := range settings() {
		text, given := o.text(spec)
		if !given || o.unfit(spec) != "" {
			continue
		}
		before, had := o.text(old)
		next, err := o.read(spec, text)
		switch field := o.get(spec); {
		case err != nil && had && before == text:
		case err != nil:
			faults = append(faults, Finding{o.label, err.Error()})
		case field != "" && field != o.get(old) && field != o.get(next):
			why := fmt.Sprintf("is %q, but --%s is %q; change the label, or remove it", text, o.flag, field)
			faults = append(faults, Finding{o.label, why})
		default:
			*spec = *next
		}
	}
	return faults
}

// Withdraw resets the fields whose labels were removed, in a spec that was made by editing old. A field stays if the edit has changed it,
// or if its value did not come from the label.
func Withdraw(old, spec *api.ServiceSpec) {
	for _, o := range settings() {
		if next := *spec; o.withdrawn(old, spec) && o.set(&next, "") == nil {
			*spec = next
		}
	}
}

// CheckFlags returns an error if the labels would undo a flag of ctl. old and spec are the spec before and after the flags. The
// managers cannot find all of these: they see no flag that sets a default, or the value that its field already has.
func CheckFlags(old, spec *api.ServiceSpec, given func(flag string) bool) error {
	for _, o := range settings() {
		switch text, labelled := o.text(spec); {
		case !given(o.flag):
		case labelled && !o.inEffect(spec):
			return fmt.Errorf("--%s contradicts the label %s=%s; change the label, or remove it", o.flag, o.label, text)
		case o.withdrawn(old, spec):
			return fmt.Errorf("removing the label %s resets --%s; keep the label, or set the flag in a second update", o.label, o.flag)
		}
	}
	return nil
}

// text returns the value of the setting's label. An empty one, as from a variable that is not set, counts as missing, unless that would do
// harm: a job would run at once, or a database twice.
func (o setting) text(s *api.ServiceSpec) (text string, given bool) {
	text, given = s.Annotations.Labels[o.label]
	return text, text != "" || given && (o.label == Schedule || o.label == ReplaceAfter)
}

// read returns a shallow copy of a spec with the value of a label.
func (o setting) read(s *api.ServiceSpec, text string) (*api.ServiceSpec, error) {
	if text == "" {
		return nil, fmt.Errorf("is empty; set it to a value that --%s accepts, or remove the label", o.flag)
	}
	next := *s
	return &next, o.set(&next, text)
}

// inEffect reports whether a spec has the label, and the field has its value.
func (o setting) inEffect(s *api.ServiceSpec) bool {
	text, given := o.text(s)
	if !given {
		return false
	}
	next, err := o.read(s, text)
	return err == nil && o.get(next) == o.get(s)
}

// withdrawn reports whether the label was removed, and the field still has its value.
func (o setting) withdrawn(old, spec *api.ServiceSpec) bool {
	_, kept := o.text(spec)
	return !kept && o.inEffect(old) && o.get(spec) != "" && o.get(spec) == o.get(old)
}
