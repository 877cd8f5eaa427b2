package oneoff

import (
	"slices"
	"strings"
	"testing"

	"holdfast/api"
)

func TestJobSpec(t *testing.T) {
	kept := api.TaskSpec{
		Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{
			Image: "web:1", Command: []string{"entry"}, Env: []string{"A=1"}, User: "app",
			Secrets: []*api.SecretReference{{SecretID: "s"}}, Configs: []*api.ConfigReference{{ConfigID: "c"}},
			Mounts: []*api.Mount{{Type: api.Mount_VOLUME, Source: "data", Target: "/data"}},
		}},
		Resources: &api.ResourceRequirements{Limits: &api.Resources{MemoryBytes: 1 << 30}},
		Placement: &api.Placement{Constraints: []string{"node.labels.a==b"}, Platforms: []*api.Platform{{Os: "linux"}}},
	}

	name := strings.Repeat("w", maxName)
	s := &api.Service{Spec: api.ServiceSpec{
		Annotations: api.Annotations{Name: name, Labels: map[string]string{"com.docker.stack.namespace": "shop"}},
		Task:        *kept.Copy(),
		Networks:    []*api.NetworkAttachmentConfig{{Target: "n", Aliases: []string{"web"}}},
		Endpoint:    &api.EndpointSpec{Ports: []*api.PortConfig{{TargetPort: 80}}},
		Schedule:    &api.Schedule{Cron: "@daily"}, DependsOn: []*api.Dependency{{}}, Update: &api.UpdateConfig{}, Rebalance: true,
	}}
	s.Spec.Task.Resources.Reservations = &api.Resources{MemoryBytes: 1 << 30}
	s.Spec.Task.LogDriver = &api.Driver{Name: "json-file", Options: map[string]string{"max-size": "1m"}}
	c := s.Spec.Task.GetContainer()
	c.Args = []string{"serve"}
	c.Hostname = "web"
	c.Labels = map[string]string{"proxy": "yes"}
	c.Tty, c.OpenStdin = true, true

	got, err := jobSpec(s, place{slot: 1, nodeID: "n1"}, Options{Command: []string{"migrate"}})
	if err != nil || len(got.Annotations.Name) != maxName {
		t.Fatalf("got %v, %v", got, err)
	}

	want := &api.ServiceSpec{
		Annotations: api.Annotations{Name: got.Annotations.Name, Labels: map[string]string{"holdfast.one-off": name}},
		Mode:        &api.ServiceSpec_ReplicatedJob{ReplicatedJob: &api.ReplicatedJob{MaxConcurrent: 1, TotalCompletions: 1}},
		Endpoint:    &api.EndpointSpec{Mode: api.EndpointSpec_DNSRR},
		Task:        kept,
	}
	want.Task.Restart = &api.RestartPolicy{Condition: api.RestartPolicy_NONE}
	want.Task.Networks = []*api.NetworkAttachmentConfig{{Target: "n"}}
	want.Task.LogDriver = exactLog()
	want.Task.Placement.Constraints = []string{"node.labels.a==b", "node.id==n1"}
	want.Task.GetContainer().Args = []string{"migrate"}
	want.Task.GetContainer().Healthcheck = &api.HealthConfig{Test: []string{"NONE"}}
	want.Task.GetContainer().Labels = map[string]string{"holdfast.one-off.streams": "logged"}
	if !got.Equal(want) {
		t.Errorf("got  %v\nwant %v", got, want)
	}
}

func TestTemplates(t *testing.T) {
	const refused = ""
	values := newTemplateValues("id", api.Annotations{Name: "db", Labels: map[string]string{"a.b": "{{x"}}, place{slot: 2})
	for text, want := range map[string]string{
		"{{.Service.Name}}-{{ .Task.Slot }}":      "db-2",
		`{{join "." .Service.ID .Task.Slot}}`:     "id.2",
		`{{index .Service.Labels "a.b"}}`:         `{{"{{"}}x`,
		"{{.Service.Name}}@{{.Node.Hostname}}":    "db@{{.Node.Hostname}}",
		"{{.Task.ID}}":                            "{{.Task.ID}}",
		"{{$s := .Service}}{{$s.Name}}":           "db",
		"{{print .Service.Name .Node.ID}}":        refused,
		"{{$s := .Service.ID}}{{$s}}{{.Node.ID}}": refused,
	} {
		c := &api.ContainerSpec{Env: []string{"A=" + text}, Mounts: []*api.Mount{{Source: text}}}
		err := values.expandAll(c)
		if (err != nil) != (want == refused) {
			t.Errorf("%s: the error is %v", text, err)
		}
		if err == nil && (c.Env[0] != "A="+want || c.Mounts[0].Source != want) {
			t.Errorf("%s: got %v, want %s", text, c, want)
		}
	}
}

func TestOverrides(t *testing.T) {
	s := &api.Service{Spec: api.ServiceSpec{Task: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{
		User: "app", Dir: "/app", Env: []string{"A={{print .Service.Name .Node.ID}}", "AB=kept", "C=unset"},
	}}}}}
	got, err := jobSpec(s, place{}, Options{User: "root", Env: []string{"A=file", "C", "A={{.Service.Name}}"}})
	if err != nil {
		t.Fatal(err)
	}
	c := got.Task.GetContainer()
	if want := []string{"AB=kept", "C", `A={{"{{"}}.Service.Name}}`}; !slices.Equal(c.Env, want) || c.User != "root" || c.Dir != "/app" {
		t.Errorf("got %v", c)
	}
}

func TestVariableWithSecretIsLeftToTheManagers(t *testing.T) {
	const variable = `URL=db://{{secret "my.Service"}}@db`
	c := &api.ContainerSpec{Env: []string{variable}}

	if err := newTemplateValues("id", api.Annotations{Name: "db"}, place{}).expandAll(c); err != nil || c.Env[0] != variable {
		t.Errorf("got %q, %v", c.Env, err)
	}
}
