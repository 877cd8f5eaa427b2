package departure

import (
	"testing"

	"holdfast/api"
)

func TestRoom(t *testing.T) {
	other := func(service string, cpus int64, desired api.TaskState) *api.Task {
		reserved := &api.ResourceRequirements{Reservations: &api.Resources{NanoCPUs: cpus}}
		return &api.Task{ServiceID: service, DesiredState: desired, Spec: api.TaskSpec{Resources: reserved}}
	}
	const runs, stops = api.TaskState_RUNNING, api.TaskState_SHUTDOWN
	for name, c := range map[string]struct {
		wanted api.Resources
		others []*api.Task
		room   int64
	}{
		"an empty node":          {api.Resources{NanoCPUs: 2}, nil, 2},
		"too little memory":      {api.Resources{NanoCPUs: 1, MemoryBytes: 9}, nil, 0},
		"another service":        {api.Resources{NanoCPUs: 2}, []*api.Task{other("web", 3, runs)}, 0},
		"a task that stops":      {api.Resources{NanoCPUs: 2}, []*api.Task{other("web", 3, stops)}, 2},
		"the task that it frees": {api.Resources{NanoCPUs: 4}, []*api.Task{other("db", 3, runs)}, 1},
	} {
		h := home{
			node:      &api.Node{Description: &api.NodeDescription{Resources: &api.Resources{NanoCPUs: 4, MemoryBytes: 8}}},
			residents: []*api.Task{{ServiceID: "db"}},
			spec:      &api.ServiceSpec{Task: api.TaskSpec{Resources: &api.ResourceRequirements{Reservations: &c.wanted}}},
		}
		if got := h.roomBeside(c.others); got != c.room {
			t.Errorf("%s: there is room for %d tasks, want %d", name, got, c.room)
		}
	}
}

func TestHasAlternative(t *testing.T) {
	engine := func(id, system string) *api.Node {
		description := &api.NodeDescription{Engine: &api.EngineDescription{}, Platform: &api.Platform{Os: system}}
		return &api.Node{ID: id, Description: description}
	}
	home := engine("home", "linux")
	placement := &api.Placement{Constraints: []string{"node.id!=excluded"}, Platforms: []*api.Platform{{Os: "linux"}}}

	for name, c := range map[string]struct {
		other *api.Node
		want  bool
	}{
		"the home is the only node":           {home, false},
		"a manager runs no tasks":             {&api.Node{ID: "manager", Role: api.NodeRole_MANAGER, ManagerStatus: &api.ManagerStatus{}}, false},
		"a constraint excludes the other":     {engine("excluded", "linux"), false},
		"the other node has another platform": {engine("other", "windows"), false},
		"the other node is not ready yet":     {engine("other", "linux"), true},
	} {
		all := nodes{byID: map[string]*api.Node{home.ID: home, c.other.ID: c.other}}
		if got := all.hasAlternative(home, &api.ServiceSpec{Task: api.TaskSpec{Placement: placement}}); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
