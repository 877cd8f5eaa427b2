package diagnosis

import (
	"strings"
	"testing"
	"time"

	"holdfast/api"
)

func specOf(image string) api.TaskSpec {
	return api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: image}}}
}

// slotOf returns the tasks a, b, … of one slot, the newest first. Each word is a state, optionally with a colon and another image.
func slotOf(words string) (tasks []*api.Task) {
	for i, word := range strings.Fields(words) {
		state, image, _ := strings.Cut(word, ":")
		t := &api.Task{ID: "abcd"[i : i+1], Slot: 1, NodeID: "n", Spec: specOf(image), DesiredState: api.TaskState_SHUTDOWN}
		t.Meta.CreatedVersion.Index = uint64(10 - i)
		t.Status.State = api.TaskState(api.TaskState_value[strings.ToUpper(state)])
		if state != "rejected" {
			t.Status.RuntimeStatus = &api.TaskStatus_Container{Container: &api.ContainerStatus{ContainerID: "c"}}
		}
		tasks = append(tasks, t)
	}
	tasks[0].DesiredState = api.TaskState_RUNNING
	return tasks
}

func TestSuspects(t *testing.T) {
	for name, c := range map[string]struct {
		slot, want string
		update     api.UpdateStatus_UpdateState
		node       api.NodeStatus_State
	}{
		"a failed task":                 {slot: "failed failed", want: "a"},
		"a restart":                     {slot: "starting failed failed", want: "ba"},
		"a server that exits with 0":    {slot: "ready complete", want: "b"},
		"a slot that has recovered":     {slot: "running failed"},
		"a failure of an earlier image": {slot: "ready failed:bad"},
		"a task without a container":    {slot: "rejected"},
		"a node that is down":           {slot: "failed", node: api.NodeStatus_DOWN},
		"a paused update":               {slot: "running failed failed", update: api.UpdateStatus_PAUSED, want: "b"},
		"an earlier rollback":           {slot: "running rejected:typo failed:bad", update: api.UpdateStatus_ROLLBACK_COMPLETED},
		"a rollback":                    {slot: "running failed failed:bad", update: api.UpdateStatus_ROLLBACK_COMPLETED, want: "c"},
	} {
		s := &api.Service{
			Spec:         api.ServiceSpec{Task: specOf(""), Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 1}}},
			UpdateStatus: &api.UpdateStatus{State: c.update},
		}
		nodes := map[string]*api.Node{"n": {Status: api.NodeStatus{State: c.node}}}

		got := ""
		for _, suspect := range Suspects(s, slotOf(c.slot), nodes, time.Now()) {
			got += suspect.ID
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestEngineMayKnowMore(t *testing.T) {
	for _, c := range []struct {
		state, err string
		code       int32
		want       bool
	}{
		{state: "failed", code: 137, want: true},
		{state: "failed", code: 1, err: "dockerexec: unhealthy container", want: true},
		{state: "failed", code: 1},
		{state: "complete", want: true},
		{state: "starting", want: true},
		{state: "running"},
	} {
		one := slotOf(c.state)[0]
		one.Status.Err, one.Status.GetContainer().ExitCode = c.err, c.code
		if EngineMayKnowMore(one) != c.want {
			t.Errorf("got the opposite of %+v", c)
		}
	}
}

func TestRemedyAfterUnlock(t *testing.T) {
	nodes := map[string]*api.Node{"n": {Description: &api.NodeDescription{Hostname: "host1"}}}
	for slot, want := range map[string]bool{"rejected": true, "assigned rejected": true, "running rejected": false} {
		tasks := slotOf(slot)
		tasks[len(tasks)-1].Status.Err = "cannot create a swarm scoped network when swarm is not active"

		got := strings.Join(Remedies(tasks, nodes), "\n")
		if hasRemedy := strings.Contains(got, "host1") && strings.Contains(got, "restart Docker"); hasRemedy != want {
			t.Errorf("%s: got %q", slot, got)
		}
	}
}
