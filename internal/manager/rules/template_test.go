package rules_test

import (
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state/store"
)

// withHostname returns a spec with a label and a hostname.
func withHostname(hostname string) *api.ServiceSpec {
	s := serviceSpec("web")
	s.Annotations.Labels = map[string]string{"zone": "a"}
	s.Task.GetContainer().Hostname = hostname
	return s
}

func create(w *world, spec *api.ServiceSpec) error {
	return w.try(func(tx *store.Tx) error {
		_, err := rules.CreateService(tx, spec)
		return err
	})
}

func TestTemplates(t *testing.T) {
	for _, good := range []string{
		"{{.Service.Name}}-{{.Task.Slot}}",
		"{{.Node.Hostname}}-{{.Node.Platform.OS}}-{{.Node.Platform.Architecture}}",
		"{{.Service.ID}}{{.Node.ID}}{{.Task.ID}}{{.Task.Name}}",
		"{{.Service.Labels.zone}}{{index .Service.Labels `none`}}",
		"{{range $k, $v := .Service.Labels}}{{$k}}={{$v}},{{end}}",
		`{{join "-" .Node.Hostname .Task.Slot}}{{printf "%03s" .Task.Slot | html | js}}`,
		`{{if eq .Node.Hostname "a"}}x{{else}}{{slice .Task.ID 0 12}}{{end}}`,
		`{{define "again"}}x{{end}}{{template "again"}}{{/* comment */}}`,
		`{{"{{"}}.Name}}`,
		"}} plain { {",
		strings.Repeat("x", 100<<10),
		strings.Repeat("x", 60<<10) + "{{.Node.Hostname}}",
	} {
		if err := create(newWorld(t), withHostname(good)); err != nil {
			t.Errorf("%.100s: %v", good, err)
		}
	}
	for bad, says := range map[string]string{
		"{{.Nope}}":                "1:2: at <.Nope>: can't evaluate field Nope",
		"a\n{{.Task.Labels}}":      "2:7: at <.Task.Labels>: can't evaluate field Labels",
		"{{.Service.Labels.none}}": `map has no entry for key "none"`,
		"{{":                       "1: unclosed action",
		"{{end}}":                  "unexpected {{end}}",
		`{{secret "a"}}`:           `function "secret" not defined`, // only in configs and secrets
		"{{again}}":                `function "again" not defined`,
		"{{join}}":                 "wrong number of args",
	} {
		err := create(newWorld(t), withHostname(bad))
		want(t, err, errkind.Invalid, "spec.task.container.hostname")
		if err != nil && (!strings.Contains(err.Error(), says) || !strings.Contains(errkind.Hint(err), ".Service.Name")) {
			t.Errorf("%s: %v, hint %s", bad, err, errkind.Hint(err))
		}
		want(t, newWorld(t).try(func(tx *store.Tx) error { // as the Objects API does
			_, err := rules.Create(tx, &api.Service{Spec: *withHostname(bad)})
			return err
		}), errkind.Invalid, "spec.task.container.hostname")
	}
}

// Templates are expanded only in the fields in which workers expand them.
func TestTemplateFields(t *testing.T) {
	const bad = "{{.Nope}}"
	volume := func(o *api.Mount_VolumeOptions) func(*api.ServiceSpec) {
		return mounts(&api.Mount{Type: api.Mount_VOLUME, Target: "/a", VolumeOptions: o})
	}
	for _, test := range []rule{
		{"env", container(func(c *api.ContainerSpec) { c.Env = []string{"A=1", "B=" + bad} }), "env[1]"},
		{"source", mounts(&api.Mount{Type: api.Mount_BIND, Source: bad, Target: "/a"}), "mounts[0].source"},
		{"target", mounts(&api.Mount{Type: api.Mount_VOLUME, Target: bad}), "mounts[0].target"},
		{"volume label", volume(&api.Mount_VolumeOptions{Labels: map[string]string{"a": bad}}), `mounts[0].volume_options.labels["a"]`},
		{
			"volume option", volume(&api.Mount_VolumeOptions{DriverConfig: &api.Driver{Options: map[string]string{"a": bad}}}),
			`mounts[0].volume_options.driver_config.options["a"]`,
		},
		{"targets that become the same", mounts(
			&api.Mount{Type: api.Mount_VOLUME, Target: "/{{.Task.Slot}}"}, &api.Mount{Type: api.Mount_VOLUME, Target: "/{{ .Task.Slot }}"},
		), "mounts[1].target"},
		{"others", container(func(c *api.ContainerSpec) {
			c.Env, c.Args, c.Labels = []string{bad + "=1", bad}, []string{bad}, map[string]string{"a": bad}
		}), ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			spec := serviceSpec("web")
			test.change(spec)
			err := create(newWorld(t), spec)
			if test.field != "" {
				want(t, err, errkind.Invalid, "spec.task.container."+test.field)
			} else if err != nil {
				t.Error(err)
			}
		})
	}
}

// endlessTemplates returns templates that would take too much time or memory.
func endlessTemplates() []string {
	return []string{
		"{{range 1000000000000}}{{end}}",
		"{{range 1000000}}{{range 1000000}}{{if false}}{{end}}{{continue}}{{end}}{{end}}",
		"{{if true}}{{with 1}}{{range 1000000000000}}{{end}}{{end}}{{end}}",
		`{{define "t"}}{{if .}}{{template "t" slice . 1}}{{template "t" slice . 1}}{{end}}{{end}}{{template "t" "` + strings.Repeat("x", 99) + `"}}`,
		`{{template "" .}}`,
		`{{$a := "xxxxxxxx"}}` + strings.Repeat("{{$a = print $a $a}}", 60),
		`{{$a := "xxxxxxxx"}}` + strings.Repeat("{{$a = join $a $a $a}}", 60),
		`{{$a := "xxxxxxxx"}}` + strings.Repeat(`{{$a = printf "%s%[1]s" $a}}`, 60),
		`{{$a := printf "%9999d" 1}}` + strings.Repeat("{{$a}}", 200),
		`{{printf "` + strings.Repeat("%1000000d", 5000) + `"}}`,
		`{{printf "` + strings.Repeat("%[1]*[1]d", 5000) + `" 1000000}}`,
		strings.Repeat("{{.Task.Slot}}", 10_000),
	}
}

func TestTemplatesAreBounded(t *testing.T) {
	for _, text := range endlessTemplates() {
		err := create(newWorld(t), withHostname(text))
		want(t, err, errkind.Limit, "spec.task.container.hostname")
	}
	// All templates of a service share one limit.
	spec := serviceSpec("web")
	c := spec.Task.GetContainer()
	for range 1000 {
		c.Env = append(c.Env, "A={{range 100}}{{end}}")
	}
	want(t, create(newWorld(t), spec), errkind.Limit, "")
}

// FuzzTemplate checks that every template is either accepted or refused, with a useful error.
func FuzzTemplate(f *testing.F) {
	for _, text := range endlessTemplates() {
		f.Add(text)
	}
	f.Add("{{range $k, $v := .Service.Labels}}{{$k}}{{break}}{{else}}{{end}}{{printf `%q%-9.3[1]v` .}}")
	f.Add(`{{define "a"}}{{html .}}{{end}}{{block "b" .}}{{urlquery (js .Node)}}{{end}}{{call .Task.ID}}{{println nil}}`)
	w := newWorld(f)
	f.Fuzz(func(t *testing.T, text string) {
		err := w.try(func(tx *store.Tx) error {
			s, err := rules.CreateService(tx, withHostname(text))
			if err != nil {
				return err
			}
			_, err = rules.RemoveService(tx, s.ID)
			return err
		})
		if err == nil {
			return
		}
		if kind := errkind.Of(err); kind != errkind.Invalid && kind != errkind.Limit {
			t.Errorf("kind %d: %v", kind, err)
		}
		if len(err.Error()) > 1000 || strings.Contains(err.Error(), "\n") {
			t.Errorf("error: %q", err)
		}
	})
}
