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
		s.now, s.tasks["a"], s.tasks["b"] = web(2), newTask("a", 1, running), c.second
		if c.scaled {
			s.scaling = &scaling{}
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

// The monitor periods of ctl and of the managers end together. Waiting ends when the managers have recorded that, or soon without it.
func TestWaitsForTheRecordOfCompletion(t *testing.T) {
	const monitor = 5 * time.Second
	withState := func(state api.UpdateStatus_UpdateState) *api.Service {
		s := web(1)
		s.UpdateStatus = &api.UpdateStatus{State: state}
		return s
	}
	for name, c := range map[string]struct {
		before, after *api.Service // after is nil if the managers record nothing
		ends          time.Duration
	}{
		"update":    {withState(api.UpdateStatus_UPDATING), withState(api.UpdateStatus_COMPLETED), time.Millisecond},
		"rollback":  {withState(api.UpdateStatus_ROLLBACK_STARTED), withState(api.UpdateStatus_ROLLBACK_COMPLETED), time.Millisecond},
		"no record": {withState(api.UpdateStatus_UPDATING), nil, completionGrace},
	} {
		s := newService(c.before.ID, 0)
		w, began := &waiter{services: map[string]*service{c.before.ID: s}}, s.moved
		w.set(c.before, false, began)
		s.tasks["a"] = newTask("a", 1, running)
		if s.judge(began.Add(monitor), nil, time.Minute); s.over {
			t.Errorf("%s: waiting ends before the managers have completed the update", name)
		}
		end := began.Add(monitor + c.ends)
		if c.after != nil {
			w.set(c.after, false, end)
		}
		if s.judge(end, nil, time.Minute); !s.over || s.err != nil {
			t.Errorf("%s: waiting is over: %v, with the error %v", name, s.over, s.err)
		}
	}
}

// Waiting must not succeed on the tasks of somebody else's program.
func TestUpdateIsOvertaken(t *testing.T) {
	for name, c := range map[string]struct {
		change    func(*api.ServiceSpec)
		overtaken bool
	}{
		"another image": {func(s *api.ServiceSpec) { s.Task = spec("app:2") }, true},
		"a restart":     {func(s *api.ServiceSpec) { s.Task.ForceUpdate++ }, false},
		"a scaling":     {func(s *api.ServiceSpec) { s.GetReplicated().Replicas++ }, false},
	} {
		s := newService("s", 0)
		s.asked, s.now = web(1), web(1)
		s.asked.Meta.SpecVersion.Index, s.now.Meta.SpecVersion.Index = 1, 2
		c.change(&s.now.Spec)
		s.judge(s.moved, nil, time.Minute)
		if overtaken := s.err != nil && strings.Contains(s.err.Error(), "another update has replaced"); overtaken != c.overtaken {
			t.Errorf("%s: got the error %v", name, s.err)
		}
	}
}
