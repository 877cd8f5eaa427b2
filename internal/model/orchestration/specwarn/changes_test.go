package specwarn

import (
	"iter"
	"strings"
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/model/kinds"
)

func listOf[T any](all ...T) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for _, o := range all {
			if !yield(o, nil) {
				return
			}
		}
	}
}

type edit = func(*api.ServiceSpec)

// database returns a spec with two replicas, an alias, a volume, and a template that reads a label.
func database(edits ...edit) *api.ServiceSpec {
	options := &api.Mount_VolumeOptions{DriverConfig: &api.Driver{Options: map[string]string{"o": "password=hunter2"}}}
	s := &api.ServiceSpec{
		Annotations: api.Annotations{Name: "db"}, Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 2}},
		Task: api.TaskSpec{
			Networks: []*api.NetworkAttachmentConfig{{Target: "back", Aliases: []string{"sql"}}},
			Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{
				Env:    []string{"TIER={{.Service.Labels.tier}}"},
				Mounts: []*api.Mount{{Type: api.Mount_VOLUME, Source: "data", Target: "/data", VolumeOptions: options}},
			}},
		},
	}
	for _, edit := range edits {
		if edit != nil {
			edit(s)
		}
	}
	return s
}

func TestChanges(t *testing.T) {
	aliases := func(names ...string) edit { return func(s *api.ServiceSpec) { s.Task.Networks[0].Aliases = names } }
	replicas := func(n uint64) edit { return func(s *api.ServiceSpec) { s.GetReplicated().Replicas = n } }
	label := func(key string) edit {
		return func(s *api.ServiceSpec) { s.Annotations.Labels = map[string]string{key: "a"} }
	}
	source := func(name string) edit {
		return func(s *api.ServiceSpec) { s.Task.GetContainer().Mounts[0].Source = name }
	}
	most := func(n uint64) edit {
		return func(s *api.ServiceSpec) { s.Task.Placement = &api.Placement{MaxReplicas: n} }
	}
	noOptions := func(s *api.ServiceSpec) { s.Task.GetContainer().Mounts[0].VolumeOptions = nil }
	local := func(s *api.ServiceSpec) { s.Task.GetContainer().Mounts[0].VolumeOptions.DriverConfig.Name = "local" }
	dnsrr := func(s *api.ServiceSpec) { s.Endpoint = &api.EndpointSpec{Mode: api.EndpointSpec_DNSRR} }
	startFirst := func(s *api.ServiceSpec) { s.Update = &api.UpdateConfig{Order: api.UpdateConfig_START_FIRST} }
	global := func(s *api.ServiceSpec) { s.Mode = &api.ServiceSpec_Global{Global: &api.GlobalService{}} }
	moved := func(s *api.ServiceSpec) { s.Task.Networks[0].Target = "front" }
	added := aliases("sql", "pg")
	running := &api.Task{NodeID: "one", DesiredState: api.TaskState_RUNNING, Status: api.TaskStatus{State: api.TaskState_RUNNING}}
	for name, c := range map[string]struct {
		both    edit
		changes []edit
		want    string
	}{
		"nothing":                    {nil, nil, ""},
		"an added alias":             {nil, []edit{added}, "the new alias pg"},
		"a removed alias":            {nil, []edit{aliases()}, "the removed alias sql"},
		"names that resolve already": {nil, []edit{aliases("SQL", "db")}, ""},
		"an alias of one task":       {replicas(1), []edit{added}, ""},
		"an alias with start-first":  {replicas(1), []edit{added, startFirst}, "the new alias pg"},
		"an alias and a second task": {replicas(1), []edit{added, replicas(2)}, "the new alias pg"},
		"an alias without tasks":     {replicas(0), []edit{added, replicas(2)}, ""},
		"an alias of global tasks":   {global, []edit{added}, "the new alias pg"},
		"an alias with dnsrr":        {dnsrr, []edit{added}, ""},
		"an alias in a new network":  {nil, []edit{added, moved}, ""},
		"removed options":            {nil, []edit{noOptions}, "the volume data keeps its old driver options on"},
		"the default driver":         {nil, []edit{local}, ""},
		"a new volume":               {nil, []edit{noOptions, source("new")}, ""},
		"an anonymous volume":        {source(""), []edit{noOptions}, ""},
		"a volume for each task":     {source("{{.Task.ID}}"), []edit{noOptions}, ""},
		"an external volume":         {label(kinds.StackLabel), []edit{noOptions}, ""},
		"a maximum that is exceeded": {nil, []edit{most(1)}, "the maximum of 1 per node"},
		"a maximum that is met":      {nil, []edit{most(2)}, ""},
		"a maximum and fewer tasks":  {nil, []edit{most(1), replicas(1)}, ""},
	} {
		old, spec := database(c.both), database(append([]edit{c.both}, c.changes...)...)
		got := append(Aliases(old, spec, listOf(engine("a", "28.2.2"))), Changes(old, spec, listOf(running, running))...)
		text := strings.Join(got, "\n")
		if len(got) != min(len(c.want), 1) || !strings.HasPrefix(text, c.want) || strings.Contains(text, "hunter2") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func engine(name, version string) *api.Node {
	return &api.Node{
		Description: &api.NodeDescription{Hostname: name, Engine: &api.EngineDescription{EngineVersion: version}},
		Status:      api.NodeStatus{State: api.NodeStatus_READY},
	}
}

func TestAliasesOnNewerEngines(t *testing.T) {
	old, spec := database(), database()
	spec.Task.Networks[0].Aliases = nil
	for version, warnings := range map[string]int{"20.10.24": 1, "29.4.3": 1, "29.5.0": 0, "29.10.2": 0, "30.0.0": 0, "dev": 0} {
		if got := Aliases(old, spec, listOf(engine("new", "29.9.3"), engine("other", version))); len(got) != warnings {
			t.Errorf("with Engine %s, the warnings are %q", version, got)
		}
	}
}

func TestEngines(t *testing.T) {
	nodes := listOf(engine("old", "20.10.24"), engine("recent", "26.1.5"), engine("new", "27.0.1"), engine("own", "dev"))
	for constraint, want := range map[string]string{
		"node.hostname!=none":   "the OOM score adjustment has no effect before Engine 27; upgrade the node old and 1 more, or add a constraint",
		"node.hostname==recent": "the OOM score adjustment has no effect before Engine 27; upgrade the node recent, or add a constraint",
		"node.hostname==new":    "",
	} {
		spec := database()
		spec.Task.GetContainer().OomScoreAdj, spec.Task.Placement = 1, &api.Placement{Constraints: []string{constraint}}
		if got := strings.Join(Engines(spec, nodes), "\n"); got != want {
			t.Errorf("%s: got %q, want %q", constraint, got, want)
		}
	}

	// The scheduler avoids the engine that is too old for both settings.
	spec := database()
	spec.Task.GetContainer().Privileges = &api.Privileges{NoNewPrivileges: true}
	spec.Task.GetContainer().Healthcheck = &api.HealthConfig{StartInterval: &types.Duration{Seconds: 1}}
	if got := Engines(spec, nodes); len(got) > 0 {
		t.Errorf("with an essential setting: got %q", got)
	}
}
