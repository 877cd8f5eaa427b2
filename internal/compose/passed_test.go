package compose

import (
	"cmp"
	"strings"
	"testing"
)

// Only a variable without a value is passed. A service that has got another value from an earlier deployment keeps it.
func TestPassedVariables(t *testing.T) {
	dir := t.TempDir()
	writeFile(t, dir, "project.env", "COMPOSE_PROJECT_NAME")
	writeFile(t, dir, "empty.env", "A=")
	writeFile(t, dir, "own.env", "COMPOSE_PROJECT_NAME=own")
	writeFile(t, dir, "base.yml", web("environment: [COMPOSE_PROJECT_NAME]"))
	expand := strings.NewReplacer("NAME", "COMPOSE_PROJECT_NAME").Replace
	const override = "---\nservices: {web: {environment: "
	for _, c := range []struct {
		file, shell   string
		want, earlier string // earlier is empty if it is the same
	}{
		{web("environment: [A]"), "A=canary", "A=canary", ""},
		{web("environment: [A=]"), "A=canary", "A=", "A=canary"},
		{web("environment: {A: ''}"), "A=canary", "A=", "A=canary"},
		{web("environment: {A: '${B:-}'}"), "A=canary", "A=", "A=canary"},
		{web("environment: {A: }"), "A=canary", "A=canary", ""},
		{web("env_file: empty.env"), "A=canary", "A=canary", ""},
		{web("environment: [A=]"), "", "A=", ""},
		{web("environment: [A=own]"), "A=canary", "A=own", ""},
		{web("environment: [A=own]") + override + "[A=]}}", "A=canary", "A=", "A=canary"},

		{web("environment: [NAME]"), "NAME=Given", "NAME=Given", "NAME=s"},
		{web("environment: [NAME]"), "NAME=s", "NAME=s", ""},
		{web("environment: [NAME]"), "", "NAME", "NAME=s"},
		{web("environment: {NAME: }"), "NAME=Given", "NAME=Given", "NAME=s"},
		{web("environment: [NAME=]"), "NAME=Given", "NAME=", "NAME=Given"},
		{web("environment: [NAME=s]"), "NAME=Given", "NAME=s", ""},
		{web("environment: [NAME=s]") + override + "{NAME: }}}", "NAME=Given", "NAME=Given", "NAME=s"},
		{web("environment: [NAME]") + override + "{NAME: s}}}", "NAME=Given", "NAME=s", ""},
		{web("extends: {file: base.yml, service: web}"), "NAME=Given", "NAME=Given", "NAME=s"},
		{"include: [base.yml]", "NAME=Given", "NAME=Given", "NAME=s"},
		{web("env_file: project.env"), "NAME=Given", "NAME=Given", "NAME=s"},
		{web("env_file: project.env"), "", "", "NAME=s"},
		{web("env_file: [project.env, own.env]"), "NAME=Given", "NAME=own", ""},
		{web("env_file: project.env", "environment: [NAME=own]"), "NAME=Given", "NAME=own", ""},
	} {
		o := Options{Files: []string{"-"}, Stdin: strings.NewReader(expand(c.file)), Dir: dir, Env: []string{expand(c.shell)}, Stack: "s"}
		result, err := Load(t.Context(), o)
		if err != nil {
			t.Fatalf("%s: %v", c.file, err)
		}
		env := func() string { return strings.Join(result.Request.Services[0].Task.GetContainer().Env, " ") }
		err = result.KeepEarlierValues(func(string) []string { return nil })
		if err != nil || env() != expand(c.want) {
			t.Errorf("%s with %s: got %q, want %q; %v", c.file, c.shell, env(), c.want, err)
		}
		before := result.Request.Compose
		err = result.KeepEarlierValues(func(string) []string { return []string{expand(cmp.Or(c.earlier, "NAME=s"))} })
		warnings := strings.Join(result.Warnings, " ")
		if err != nil || strings.Contains(warnings, "canary") {
			t.Fatalf("%s: %q, %v", c.file, warnings, err)
		}
		keeps, warns := c.earlier != "", strings.Contains(warnings, "service s_web keeps")
		if keeps != warns || keeps != (result.Request.Compose != before) || env() != expand(cmp.Or(c.earlier, c.want)) {
			t.Errorf("%s with %s: an existing service gets %q, want %q; %q", c.file, c.shell, env(), c.earlier, warnings)
		}
	}
}

// An empty variable never gets a value that the service does not have, and never loses one in silence.
func TestEmptyVariables(t *testing.T) {
	const refused = ""
	for _, c := range []struct{ shell, stored, want, says string }{
		{"", "", "A=", ""},
		{"A=", "A=", "A=", ""},
		{"A=canary", "", "A=", "stays empty"},
		{"A=canary", "A=", "A=", "stays empty"},
		{"A=canary", "AB=canary", "A=", "stays empty"},
		{"A=canary", "A=canary", "A=canary", "keeps the environment's value of A"},
		{"A=canary", "A=canary2", refused, "A of service s_web"},
		{"", "A=canary", "A=", "loses its value of A"},
		{"A=", "A=canary", "A=", "loses its value of A"},
	} {
		file := strings.NewReader(web("environment: {A: ''}"))
		result, err := Load(t.Context(), Options{Files: []string{"-"}, Stdin: file, Dir: t.TempDir(), Env: []string{c.shell}, Stack: "s"})
		if err != nil {
			t.Fatal(err)
		}

		err = result.KeepEarlierValues(func(string) []string { return []string{c.stored} })
		got, said := result.Request.Services[0].Task.GetContainer().Env[0], strings.Join(result.Warnings, "\n")
		if err != nil {
			got, said = refused, err.Error()
		}
		saysIt := strings.Contains(said, c.says) && (said == "") == (c.says == "") && len(result.Warnings) <= 1
		if got != c.want || !saysIt || strings.Contains(said, "canary") || result.Strict() != nil {
			t.Errorf("%+v: got %q, and %q", c, got, said)
		}
	}
}
