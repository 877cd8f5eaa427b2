package compose

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestUnsetUses(t *testing.T) {
	const inEnv = "V s_web spec.task.container.env[A]"
	for file, want := range map[string]string{
		web("environment: {A: $V, B: $SET}"):                         inEnv,
		web("environment: ['A=x${V}']"):                              inEnv,
		"x-env: &env {A: $V}\n" + web("environment: {<<: *env}"):     inEnv,
		web("environment: [V]"):                                      "V s_web spec.task.container.env[V] optional",
		web("command: [a, $V]"):                                      "V s_web spec.task.container.args",
		web("deploy: {labels: ['a.${V}=b']}"):                        "V s_web spec.annotations.labels",
		web("volumes: [{type: bind, source: /a$V, target: /a}]"):     "V s_web spec.task.container.mounts",
		web("working_dir: /$V"):                                      "V s_web spec",
		web("volumes: ['data:/d']") + "volumes: {data: {name: d$V}}": "V  spec.task.container.mounts",
		web() + "configs: {c: {content: a$V}}":                       "V  ",

		web("environment: {A: '${V:-}', B: $$V, C: '${V-x}'}"):                                                    "",
		web("build: {context: ., args: {A: $V}}", "container_name: aa$V", "x-a: $V"):                              "",
		web() + "  off: {image: x$V, profiles: [p]}":                                                              "",
		web() + "volumes: {unused: {name: d$V}}":                                                                  "",
		"x-env: &env {A: $V}\n" + web("environment: {<<: *env, A: b}"):                                            "",
		web("environment: [A=$V]", "command: [$V]") + "---\nservices: {web: {environment: {A: b}, command: [a]}}": "",
		web("dns_search: [a$V]") + "---\nservices: {web: {dns_search: !reset []}}":                                "",
	} {
		result, err := loadText(t, file, "SET=1")
		if err != nil {
			t.Errorf("%s: %v", file, err)
			continue
		}

		var got []string
		for _, use := range result.Unset {
			got = append(got, fmt.Sprint(use.Variable, " ", use.Service, " ", use.Field, map[bool]string{true: " optional"}[use.IsOptional]))
		}
		isWarned := slices.ContainsFunc(result.Warnings, func(w string) bool { return strings.Contains(w, "is not set") })
		if strings.Join(got, "|") != want || isWarned != (want != "") {
			t.Errorf("%s: got %q and %q, want %q", file, got, result.Warnings, want)
		}
	}
}
