package compose

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"holdfast/api"
	"holdfast/errkind"
)

func TestValuesArriveAsTyped(t *testing.T) {
	for _, written := range []string{
		"1.10", "1.0", "022", "012345", "0o17", "1e3", "0x10", "1_000", "+1", ".5", "True", "FALSE", "2024-01-01", "99999999999999999999",
	} {
		result := mustLoadText(t, web("environment: {A: "+written+"}"))
		for _, r := range []*Result{result, mustLoadText(t, result.Request.Compose)} {
			got := slices.Concat(r.Warnings, r.Request.Services[0].Task.GetContainer().Env)
			if diff := cmp.Diff([]string{"A=" + written}, got); diff != "" {
				t.Errorf("%s (-want +got):\n%s", written, diff)
			}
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
		if result, err := loadText(t, file); err != nil || len(result.rereadings) > 0 {
			t.Errorf("%s: got %+v, %v", file, result, err)
		}
	}
}

func TestRewritesAreFoundEverywhere(t *testing.T) {
	dir := t.TempDir()
	const network = "networks: {n: }"
	for _, pattern := range []string{
		web("labels: {a.b: VALUE}"),
		web("sysctls: {a: VALUE}"),
		web("deploy: {labels: {x-a: VALUE}}"),
		web("logging: {options: {a: VALUE}}"),
		web("networks: {n: {driver_opts: {a: VALUE}}}") + network,
		web("networks: [n]") + "networks: {n: {driver_opts: {a: VALUE}}}",
		web("networks: [n]") + "networks: {n: {ipam: {options: {a: VALUE}}}}",
		web("volumes: ['vol:/v']") + "volumes: {vol: {driver_opts: {a: VALUE}}}",
		web() + "configs: {c: {content: a, labels: {a: VALUE}}}",
		"x-env: &env {A: VALUE}\n" + web("environment: {<<: *env}"),
		web("environment: [A=1]") + "---\nservices: {web: {environment: {A: VALUE}}}",
		web("extends: {file: other.yml, service: base}"),
		"include: ['${NAME}.yml']",
	} {
		for _, written := range []string{"1.10", "2024-01-01"} {
			if strings.Contains(pattern, "ipam") && written == "1.10" {
				continue // The schema refuses numbers here.
			}
			writeFile(t, dir, "other.yml", "services:\n  base: {image: x, environment: {A: "+written+"}}\n")
			file := strings.ReplaceAll(pattern, "VALUE", written)
			o := Options{Files: []string{"-"}, Stdin: strings.NewReader(file), Dir: dir, Env: []string{"NAME=other"}, Stack: "s"}
			result, err := Load(t.Context(), o)
			if err != nil {
				t.Errorf("%s: %v", file, err)
			} else if got := compact(t, result); !strings.Contains(got, written+`"`) {
				t.Errorf("%s: got %s", file, got)
			}
		}
	}
}

// A value that docker stack deploy reads differently must not change in a running service, unless the user edits the file.
func TestRunningServiceKeepsItsReading(t *testing.T) {
	dir := t.TempDir()
	writeFile(t, dir, "f.env", "PIN=\"5349\"\n")
	for _, c := range []struct{ line, stored, refusal string }{
		{"environment: {PIN: 012345}", "PIN=5349", "PIN of service s_web (-: line 4: services.web.environment.PIN)"},
		{"environment: {PIN: 012345}", "PIN=012345", ""},
		{"environment: {PIN: 012345}", "PIN=1", ""},
		{"environment: {PIN: '012345'}", "PIN=5349", ""},
		{"env_file: f.env", `PIN="5349"`, "f.env: line 1"},
		{"env_file: f.env", "PIN=5349", ""},
		{"env_file: [{path: f.env, format: raw}]", `PIN="5349"`, ""},
		{"env_file: f.env\n    environment: {PIN: x}", `PIN="5349"`, ""},
	} {
		result, err := Load(t.Context(), Options{Files: []string{"-"}, Stdin: strings.NewReader(web(c.line)), Dir: dir, Stack: "s"})
		if err != nil {
			t.Fatal(err)
		}
		stored := result.Request.Services[0].Copy()
		stored.Task.GetContainer().Env = []string{c.stored}

		err = result.CheckReadings(func(string) *api.ServiceSpec { return stored })
		text := strings.ReplaceAll(fmt.Sprint(err, errkind.Hint(err)), dir, "")
		showsValue := strings.Contains(text, "345") || strings.Contains(text, "534")
		if (err != nil) != (c.refusal != "") || !strings.Contains(text, c.refusal) || showsValue {
			t.Errorf("%s with %s: got %s", c.line, c.stored, text)
		}
	}
}
