package compose

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"holdfast/errkind"
)

func rewriteWarning(place, written, used string) string {
	return fmt.Sprintf("%s: YAML changes the unquoted value %s to %q; put it in quotes to keep it as written", place, written, used)
}

func TestRewrittenValues(t *testing.T) {
	for written, used := range map[string]string{
		"1.10": "1.1", "1.0": "1", "022": "18", "0o17": "15", "1e3": "1000", "0x10": "16", "1_000": "1000", "+1": "1", ".5": "0.5",
		"True": "true", "FALSE": "false", "2024-01-01": "2024-01-01 00:00:00 +0000 UTC", "99999999999999999999": "1e+20",
	} {
		result, err := loadText(t, web("environment: {A: "+written+"}"))
		if err != nil {
			t.Fatalf("%s: %v", written, err)
		}
		want := []string{rewriteWarning("-: line 4: services.web.environment.A", written, used), "A=" + used}
		if diff := cmp.Diff(want, slices.Concat(result.Warnings, result.Request.Services[0].Task.GetContainer().Env)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", written, diff)
		}
	}
}

func TestValuesThatAreNotRewritten(t *testing.T) {
	for _, file := range []string{
		web("environment: {A: 80, B: true, C: 1.5, D: -1, E: yes, F: 1.2.3, G: '1.10', H: !!str 022, I: null, J: , K: 12:30}"),
		web("environment: [A=1.10]", "deploy: {resources: {limits: {cpus: 0.50}}}", "tty: True"),
		web("secrets: [{source: x, mode: 0440}]") + "secrets: {x: {file: data.txt}}",
		"x-released: 2024-01-01\n" + web("x-version: 1.10"),
		"x-env: &env {A: 1.10}\n" + web("environment: {<<: *env, A: '1.1'}"),
		web("environment: {A: 1.10}") + "---\nservices: {web: {environment: [A=1.1]}}",
		web("environment: {A: 1.10}") + "---\nservices: {web: {environment: !reset {}}}",
		web() + "  off: {image: x, profiles: [p], user: 2024-01-01, environment: {A: 1.10}}",
	} {
		if result, err := loadText(t, file); err != nil || result.Strict() != nil {
			t.Errorf("%s: got %+v, %v", file, result, err)
		}
	}
}

func TestRewritesAreFoundEverywhere(t *testing.T) {
	dir := t.TempDir()
	const network = "networks: {n: }"
	for _, c := range []struct{ file, place string }{
		{web("labels: {a.b: VALUE}"), "-: line 4: services.web.labels.a.b"},
		{web("sysctls: {a: VALUE}"), "-: line 4: services.web.sysctls.a"},
		{web("deploy: {labels: {x-a: VALUE}}"), "-: line 4: services.web.deploy.labels.x-a"},
		{web("logging: {options: {a: VALUE}}"), "-: line 4: services.web.logging.options.a"},
		{web("networks: {n: {driver_opts: {a: VALUE}}}") + network, "-: line 4: services.web.networks.n.driver_opts.a"},
		{web("networks: [n]") + "networks: {n: {driver_opts: {a: VALUE}}}", "-: line 5: networks.n.driver_opts.a"},
		{web("networks: [n]") + "networks: {n: {ipam: {options: {a: VALUE}}}}", "-: line 5: networks.n.ipam.options.a"},
		{web("volumes: ['vol:/v']") + "volumes: {vol: {driver_opts: {a: VALUE}}}", "-: line 5: volumes.vol.driver_opts.a"},
		{web() + "configs: {c: {content: a, labels: {a: VALUE}}}", "-: line 5: configs.c.labels.a"},
		{"x-env: &env {A: VALUE}\n" + web("environment: {<<: *env}"), "-: line 1: services.web.environment.A"},
		{web("environment: [A=1]") + "---\nservices: {web: {environment: {A: VALUE}}}", "-: line 6: services.web.environment.A"},
		{web("extends: {file: other.yml, service: base}"), "other.yml: line 2: services.base.environment.A"},
		{"include: ['${NAME}.yml']", "other.yml: line 2: services.base.environment.A"},
	} {
		for written, used := range map[string]string{"1.10": "1.1", "2024-01-01": "2024-01-01 00:00:00 +0000 UTC"} {
			if strings.Contains(c.file, "ipam") && written == "1.10" {
				continue // The schema refuses numbers here.
			}
			writeFile(t, dir, "other.yml", "services:\n  base: {image: x, environment: {A: "+written+"}}\n")
			file := strings.ReplaceAll(c.file, "VALUE", written)
			o := Options{Files: []string{"-"}, Stdin: strings.NewReader(file), Dir: dir, Env: []string{"NAME=other"}, Stack: "s"}
			result, err := Load(t.Context(), o)
			warnings := 1 + strings.Count(c.file, "ipam") // its options have no effect
			if err != nil {
				t.Errorf("%s: %v", file, err)
			} else if len(result.Warnings) != warnings || !strings.HasSuffix(result.Warnings[0], rewriteWarning(c.place, written, used)) {
				t.Errorf("%s: got %q, want %s", file, result.Warnings, c.place)
			}
		}
	}
}

func TestRewrittenPasswordsAreNotShown(t *testing.T) {
	result, err := loadText(t, web("environment: {DB_PASSWORD: 0777, API_KEY: 0777}", "build: ."))
	if err != nil {
		t.Fatal(err)
	}
	if text := strings.Join(result.Warnings, "\n"); strings.Contains(text, "777") || strings.Contains(text, "511") {
		t.Errorf("the warnings show a password: %s", text)
	}
	const want = "the Compose files have 1 key that would be ignored: services.web.build; and 2 values that YAML would change: " +
		"services.web.environment.API_KEY, services.web.environment.DB_PASSWORD"
	err = result.Strict()
	if err == nil || err.Error() != want || errkind.Hint(err) != "remove these keys and put these values in quotes, or omit --strict" {
		t.Errorf("got %v", err)
	}
}
