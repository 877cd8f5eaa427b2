package servicelabel

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/internal/model/kinds"
)

// specOf returns the spec that words describe: "job", "--FLAG=VALUE" for a field, and "KEY=VALUE" for the label holdfast.KEY.
func specOf(t *testing.T, words string) *api.ServiceSpec {
	t.Helper()
	s := &api.ServiceSpec{Annotations: api.Annotations{Labels: map[string]string{}}}
	for word := range strings.FieldsSeq(words) {
		key, value, _ := strings.Cut(word, "=")
		if key == "job" {
			kinds.SetServiceMode(s, "replicated-job", 1)
		} else if !strings.HasPrefix(key, "--") {
			s.Annotations.Labels[prefix+key] = value
		}
		for _, o := range settings() {
			if key == "--"+o.flag && o.set(s, value) != nil {
				t.Fatalf("%s is not valid", word)
			}
		}
	}
	return s
}

func TestEdit(t *testing.T) {
	const never = "replace-after=never --replace-after=never"
	for _, c := range []struct{ old, edited, fields, fault, warning string }{
		{"", "sticky=True rebalance=1 start-deadline=0", "0s true true", "", ""},
		{"", "job schedule=@daily schedule.time-zone=UTC schedule.overlap=wait", "@daily UTC wait", "", ""},
		{"", "progress-deadline=60s --update-progress-deadline=1m", "1m0s", "", ""},
		{"", "sticky= --sticky=true", "true", "", ""},
		{never, "--replace-after=never", "", "", ""},
		{never, "--replace-after=1s", "1s", "", ""},
		{never, "replace-after=never", "never", "", ""},
		{never, "replace-after=1s --replace-after=never", "1s", "", ""},
		{never, "replace-after=never --replace-after=1s", "1s", `is "never", but --replace-after is "1s"`, ""},
		{"replace-after=1s --replace-after=never", "--replace-after=never", "never", "", ""},
		{"--replace-after=never", "replace-after=1s --replace-after=never", "1s", "", "overrides the previous setting --replace-after never"},
		{"job schedule=@daily --schedule=@daily", "job --schedule=@daily schedule.overlap=wait", "", "", "holdfast.schedule is missing"},
		{"", "sticky=yes", "", "neither true nor false", ""},
		{"sticky=yes", "sticky=yes", "", "", "neither true nor false"},
		{"", "job schedule=", "", "is empty", ""},
		{"", "start-deadline=-1s", "", "not a duration", ""},
		{"", "schedule=@daily", "", "", "only jobs"},
		{"", "job progress-deadline=1m", "", "", "no rolling updates"},
	} {
		old, given := specOf(t, c.old), specOf(t, c.edited)
		spec := *given
		Withdraw(old, &spec)
		faults := Apply(old, &spec)
		var fields []string
		for _, o := range settings() {
			fields = append(fields, strings.Fields(o.get(&spec))...)
		}
		if strings.Join(fields, " ") != c.fields || !says(faults, c.fault) {
			t.Errorf("%+v: got %v, %v", c, fields, faults)
		}
		if warnings := append(Ignored(&spec), Overridden(old, &spec)...); faults == nil && !says(warnings, c.warning) {
			t.Errorf("%+v: got the warnings %v", c, warnings)
		}
		if !given.Equal(specOf(t, c.edited)) {
			t.Errorf("%+v: a shared part of the spec has changed", c)
		}
	}
}

func says(findings []Finding, text string) bool {
	return (len(findings) == 0) == (text == "") && strings.Contains(fmt.Sprint(findings), text)
}

func TestMisspelt(t *testing.T) {
	for label, want := range map[string]string{
		"holdfast.replace_after": "did you mean holdfast.replace-after?",
		"holdfst.sticky":         "did you mean holdfast.sticky?",
		"HOLDFAST.Sticky":        "did you mean holdfast.sticky?",
		"holdfast.colour":        "use one of holdfast.replace-after, ",
		"holdfast":               "",
		"holdfast.stack.name":    "",
		"swarm.cronjob.schedule": "",
	} {
		a := api.Annotations{Labels: map[string]string{label: "x"}}
		if own, other := Ignored(&api.ServiceSpec{Annotations: a}), Misplaced(a.Labels); !says(own, want) || !says(other, want) {
			t.Errorf("%s: got %v and %v, want %q", label, own, other, want)
		}
	}
}
