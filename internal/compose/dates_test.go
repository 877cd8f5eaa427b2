package compose

import (
	"slices"
	"strings"
	"testing"
)

func TestUnquotedDatesAreRefused(t *testing.T) {
	dir := t.TempDir()
	writeFile(t, dir, "other.yml", "services: {base: {image: x, environment: {A: 2024-01-01}}}")
	for text, at := range map[string]string{
		web("environment: {A: 2024-01-01}"):                              "services.web.environment.A",
		web("labels: {a: 2024-01-01T10:00:00Z}"):                         "services.web.labels.a",
		web("deploy: {labels: {x-a: 2024-01-01}}"):                       "services.web.deploy.labels.x-a",
		web("logging: {options: {a: 2024-01-01}}"):                       "services.web.logging.options.a",
		web() + "volumes: {v: {driver_opts: {a: 2024-01-01}}}":           "volumes.v.driver_opts.a",
		"x-env: &env {A: 2024-01-01}\n" + web("environment: {<<: *env}"): "line 1: services.web.environment.A",
		web("extends: {file: other.yml, service: base}"):                 "other.yml: line 1: services.base.environment.A",
		"include: [other.yml]":                                           "other.yml: line 1: services.base.environment.A",
	} {
		_, err := Load(t.Context(), Options{Files: []string{"-"}, Stdin: strings.NewReader(text), Dir: dir, Stack: "s"})
		if want := at + ": the value has the wrong type: a date; put it in quotes"; err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}

func TestHarmlessDatesAreAccepted(t *testing.T) {
	result, err := loadText(t, "x-released: 2024-01-01\n"+
		web("environment: {A: '2024-01-01', B: !!str 2024-01-02}", "build: {context: ., args: {A: 2024-01-01}}"))
	if err != nil {
		t.Fatal(err)
	}
	if got := result.Request.Services[0].Task.GetContainer().Env; !slices.Equal(got, []string{"A=2024-01-01", "B=2024-01-02"}) {
		t.Errorf("got %q", got)
	}
}
