package page

import (
	"strings"
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
)

func TestStepsAndFate(t *testing.T) {
	at := &types.Timestamp{Seconds: 1}
	for state, want := range map[api.TaskState]string{
		api.TaskState_RUNNING:  "assigned, running, told to stop, its container is running",
		api.TaskState_SHUTDOWN: "assigned, running, told to stop, shutdown, the managers have stopped it",
		api.TaskState_COMPLETE: "assigned, running, exited, it exited with code 0",
	} {
		one := &api.Task{AssignedAt: at, RunningAt: at, SlotState: &api.SlotState{StopRequestedAt: at}, Status: api.TaskStatus{State: state}}

		var words []string
		for _, s := range stepsOf(one) {
			words = append(words, s.Name)
		}
		if got := strings.Join(append(words, fateOf(one, &api.Node{})), ", "); !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// The requests have no client, so a question to an engine would panic.
func TestEnginesAreAskedOnlyWithConsent(t *testing.T) {
	asks := map[string][]string{"ask": {"1"}, "usage": {"1"}}
	running := &api.Task{Status: api.TaskStatus{
		State: api.TaskState_RUNNING, RuntimeStatus: &api.TaskStatus_Container{Container: &api.ContainerStatus{ContainerID: "c"}},
	}}

	for name, q := range map[string]*request{
		"an admin who has not clicked": {cluster: &api.Cluster{}},
		"a viewer":                     {cluster: &api.Cluster{}, form: asks, Viewer: true},
		"a cluster without exec":       {cluster: &api.Cluster{Spec: api.ClusterSpec{DisableExec: true}}, form: asks},
		"a followed swarm":             {cluster: &api.Cluster{Follows: "swarm"}, form: asks},
	} {
		engine := engineViewOf(t.Context(), q, running, &api.Node{})
		usage := usageOf(t.Context(), q, []*api.Task{running}, nil, nil)
		if hasButtons := q.form == nil; hasButtons != (engine != nil) || hasButtons != (usage != nil) {
			t.Errorf("%s gets %+v and %+v", name, engine, usage)
		}
	}
}

func TestEachServiceGetsItsShareOfLogs(t *testing.T) {
	tasks := []*api.Task{{ServiceID: "crashing"}, {ServiceID: "crashing"}, {ServiceID: "steady"}}
	if got := newestOfEach(tasks, 2); len(got) != 2 || got[1].ServiceID != "steady" {
		t.Errorf("got %v", got)
	}
}
