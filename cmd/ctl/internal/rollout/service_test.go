package rollout

import (
	"strings"
	"testing"
	"time"

	"holdfast/api"
)

// How waiting for two replicas stands after ten seconds without a change. The first one runs.
func TestJudge(t *testing.T) {
	final := with(newTask("b", 2, api.TaskState_FAILED), api.TaskState_SHUTDOWN, "exit 1")
	final.SlotState = &api.SlotState{Final: true, Attempts: 2}
	outdated := newTask("b", 2, running)
	outdated.Spec = spec("app:0")
	nodes := map[string]*api.Node{"nlost": {Status: api.NodeStatus{State: api.NodeStatus_DOWN}}}
	for name, c := range map[string]struct {
		second *api.Task
		scaled bool // during a paused update
		want   string
	}{
		"ended for good":          {final, false, "gave up after 2 restart attempts"},
		"rejected before a start": {with(newTask("b", 2, api.TaskState_REJECTED), api.TaskState_READY, "no image"), false, "goes on"},
		"its node is down":        {newTask("lost", 2, running), false, "goes on"},
		"scaled":                  {outdated, true, "done"},
		"scaled, and starting":    {newTask("b", 2, preparing), true, "goes on"},
	} {
		s := newService("s", 0)
		s.now, s.scaled, s.tasks["a"], s.tasks["b"] = web(2), c.scaled, newTask("a", 1, running), c.second
		if c.scaled {
			s.now.UpdateStatus = &api.UpdateStatus{State: api.UpdateStatus_PAUSED}
		}
		s.judge(s.moved.Add(10*time.Second), nodes, time.Minute)
		got := "goes on"
		if s.err != nil {
			got = s.err.Error()
		} else if s.over {
			got = "done"
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
