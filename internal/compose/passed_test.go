package compose

import (
	"strings"
	"testing"
)

// The values are those of docker stack deploy. A service that has the value of release 0.5.0 keeps it.
func TestPassedVariables(t *testing.T) {
	dir := t.TempDir()
	writeFile(t, dir, "project.env", "COMPOSE_PROJECT_NAME")
	writeFile(t, dir, "own.env", "COMPOSE_PROJECT_NAME=own")
	writeFile(t, dir, "base.yml", web("environment: [COMPOSE_PROJECT_NAME]"))
	expand := strings.NewReplacer("NAME", "COMPOSE_PROJECT_NAME").Replace
	const override = "---\nservices: {web: {environment: "
	for _, c := range []struct {
		file, shell   string
		want, earlier string // earlier is empty if it is the same
	}{
		{web("environment: [A]"), "A=canary", "A=canary", ""},
		{web("environment: [A=]"), "A=canary", "A=canary", "A="},
		{web("environment: {A: ''}"), "A=canary", "A=canary", "A="},
		{web("environment: {A: '${B:-}'}"), "A=canary", "A=canary", "A="},
		{web("environment: [A=]"), "", "A=", ""},
		{web("environment: [A=own]"), "A=canary", "A=own", ""},
		{web("environment: [A=own]") + override + "[A=]}}", "A=canary", "A=canary", "A="},

		{web("environment: [NAME]"), "NAME=Given", "NAME=Given", "NAME=s"},
		{web("environment: [NAME]"), "NAME=s", "NAME=s", ""},
		{web("environment: [NAME]"), "", "NAME", "NAME=s"},
		{web("environment: {NAME: }"), "NAME=Given", "NAME=Given", "NAME=s"},
		{web("environment: [NAME=]"), "NAME=Given", "NAME=Given", "NAME="},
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
		none, err := result.KeepEarlierValues(func(_, _ string) bool { return false })
		if err != nil || none != nil || env() != expand(c.want) {
			t.Errorf("%s with %s: got %q, want %q; %q, %v", c.file, c.shell, env(), c.want, none, err)
		}
		before := result.Request.Compose
		warnings, err := result.KeepEarlierValues(func(service, _ string) bool { return service == "s_web" })
		if err != nil || strings.Contains(strings.Join(warnings, " "), "canary") {
			t.Fatalf("%s: %q, %v", c.file, warnings, err)
		}
		keeps := c.earlier != ""
		if keeps != (len(warnings) == 1) || keeps != (result.Request.Compose != before) || keeps && env() != expand(c.earlier) {
			t.Errorf("%s with %s: an existing service gets %q, want %q; %q", c.file, c.shell, env(), c.earlier, warnings)
		}
	}
}
