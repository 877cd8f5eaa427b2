package dockerapi

import (
	"encoding/json"
	"testing"

	"github.com/moby/moby/api/types/swarm"

	"holdfast/api"
)

// A task has the same JSON in a list as alone, whatever the tasks before it have in common with it.
func TestTaskShowerMatchesShownTask(t *testing.T) {
	const tricky = `"Spec":{"ForceUpdate":0}<\`
	specs := []api.TaskSpec{
		{},
		{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "a", Env: []string{tricky}}}, ForceUpdate: 2},
		{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "b"}}, Restart: &api.RestartPolicy{MaxAttempts: 3}},
		{Runtime: &api.TaskSpec_Attachment{Attachment: &api.NetworkAttachmentSpec{ContainerID: "c"}}},
	}
	statuses := []api.TaskStatus{
		{},
		{State: api.TaskState_PENDING, Err: "no suitable node: 2 nodes are down"},
		{State: api.TaskState_FAILED, Err: "no suitable node: 2 nodes are down"},
		{State: api.TaskState_ASSIGNED, Message: "assigned to a"},
		{State: api.TaskState_PENDING, Err: "no suitable node: 2 nodes are down"},
	}
	shower := newTaskShower(func(*swarm.Task) {})
	for _, spec := range specs {
		for slot, status := range statuses {
			task := &api.Task{
				ID: tricky, Spec: spec, Status: status, Slot: uint64(slot),
				Annotations: api.Annotations{Name: tricky, Labels: map[string]string{"Spec": "{", `"Spec`: "{", tricky: tricky}},
				Networks:    []*api.NetworkAttachment{{Network: &api.Network{ID: "n"}}},
			}
			encoded, err := task.Marshal()
			if err != nil {
				t.Fatal(err)
			}
			want, err := json.Marshal(shownTask(task))
			if err != nil {
				t.Fatal(err)
			}
			if got, err := shower.show(encoded); err != nil {
				t.Fatal(err)
			} else if string(got.json) != string(want) {
				t.Errorf("got\n%s\nwant\n%s", got.json, want)
			}
		}
	}
}
