package verdict

import (
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
)

const now = 1_000_000

func secondsAgo(n int64) *types.Timestamp { return &types.Timestamp{Seconds: now - n} }

func specOf(image string) api.TaskSpec {
	return api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: image}}}
}

func serviceWith(u *api.UpdateStatus) *api.Service {
	return &api.Service{UpdateStatus: u, Spec: api.ServiceSpec{
		Task: specOf("new"), Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 1}},
	}}
}

func running(image string, seconds int64, crashes uint32) *api.Task {
	return &api.Task{
		Slot: 1, Spec: specOf(image), DesiredState: api.TaskState_RUNNING, Status: api.TaskStatus{State: api.TaskState_RUNNING},
		RunningAt: secondsAgo(seconds), SlotState: &api.SlotState{Crashes: crashes},
	}
}

const trying, held, stable, failed = api.Verdict_TRYING, api.Verdict_HELD, api.Verdict_STABLE, api.Verdict_FAILED

func judged(s *api.Service, tasks []*api.Task) *api.Verdict {
	v, _ := Judge(s, Evidence{Tasks: tasks, Node: func(string) *api.Node { return nil }, Now: time.Unix(now, 0)})
	return v
}

func crashedAfter(seconds int64) *api.Task {
	return &api.Task{
		Meta: api.Meta{Version: api.Version{Index: 1}}, Spec: specOf("new"), RunningAt: secondsAgo(100), EndedAt: secondsAgo(100 - seconds),
		DesiredState: api.TaskState_SHUTDOWN, Status: api.TaskStatus{State: api.TaskState_FAILED, Err: "exit 1"},
	}
}

func TestTransitions(t *testing.T) {
	type tasks = []*api.Task
	steady, crashing := running("new", 60, 0), running("new", 1, 3)
	givenUp, unplaced := crashedAfter(1), running("new", 0, 0)
	givenUp.SlotState = &api.SlotState{Final: true}
	unplaced.Status = api.TaskStatus{State: api.TaskState_PENDING, Err: "no suitable node"}

	updating := &api.UpdateStatus{State: api.UpdateStatus_UPDATING}
	hasFailed := &api.UpdateStatus{State: api.UpdateStatus_PAUSED, Message: "why"}
	isPaused := &api.UpdateStatus{State: api.UpdateStatus_PAUSED, PausedByUser: true}

	for name, c := range map[string]struct {
		from   api.Verdict_State
		update *api.UpdateStatus
		tasks  tasks
		to     api.Verdict_State
	}{
		"no task is no evidence":                    {trying, nil, nil, trying},
		"a stop keeps the verdict":                  {stable, nil, nil, stable},
		"a task is within its monitor period":       {trying, nil, tasks{running("new", 4, 0)}, trying},
		"a task has outlasted its monitor period":   {trying, nil, tasks{running("new", 5, 0)}, stable},
		"a task has not outlasted an earlier crash": {trying, nil, tasks{running("new", 12, 1), crashedAfter(8)}, trying},
		"a task has outlasted an earlier crash":     {trying, nil, tasks{running("new", 13, 1), crashedAfter(8)}, stable},
		"a slot still has the old spec":             {trying, updating, tasks{steady, running("old", 60, 0)}, trying},
		"the last new task is still monitored":      {trying, updating, tasks{steady, steady, running("new", 0, 0)}, trying},
		"one of three tasks is being restarted":     {trying, nil, tasks{steady, steady, running("new", 0, 0)}, stable},
		"a slot finds no room":                      {trying, updating, tasks{steady, unplaced}, stable},
		"one of three slots keeps crashing":         {trying, nil, tasks{steady, steady, crashing}, stable},
		"most slots keep crashing":                  {stable, nil, tasks{crashing, steady, crashing}, failed},
		"a new slot has no restart left":            {trying, nil, tasks{givenUp}, failed},
		"one crash does not fail a stable version":  {stable, nil, tasks{givenUp}, stable},
		"a user has paused the update":              {trying, isPaused, tasks{steady, running("old", 60, 0)}, held},
		"the update has failed":                     {trying, hasFailed, tasks{steady, running("old", 60, 0)}, failed},
		"a failed version is between two crashes":   {failed, hasFailed, tasks{running("new", 7, 1), crashedAfter(8)}, failed},
		"a failed version has recovered":            {failed, hasFailed, tasks{running("new", 60, 5)}, stable},
	} {
		s := serviceWith(c.update)
		s.Verdict = &api.Verdict{State: c.from}
		s.Verdict = judged(s, c.tasks)
		if s.Verdict.State != c.to || (c.to == failed && s.Verdict.Reason == "") {
			t.Errorf("%s: got %v, want %v", name, s.Verdict, c.to)
		}

		// Otherwise the reconciler would never come to rest.
		if again := judged(s, c.tasks); !again.Equal(s.Verdict) {
			t.Errorf("%s: the same evidence turns %v into %v", name, s.Verdict, again)
		}
	}
}

func TestVerdictOfAJob(t *testing.T) {
	for name, c := range map[string]struct {
		run  *api.JobRun
		want api.Verdict_State
	}{
		"complete":           {&api.JobRun{Outcome: api.JobRun_COMPLETE, StartedAt: secondsAgo(10)}, stable},
		"failed":             {&api.JobRun{Outcome: api.JobRun_FAILED, StartedAt: secondsAgo(5)}, failed},
		"running":            {&api.JobRun{Outcome: api.JobRun_RUNNING, StartedAt: secondsAgo(5)}, trying},
		"of an earlier spec": {&api.JobRun{Outcome: api.JobRun_FAILED, StartedAt: secondsAgo(11)}, trying},
	} {
		s := &api.Service{Meta: api.Meta{SpecAt: secondsAgo(10)}, JobRuns: []*api.JobRun{c.run}}
		s.Spec.Mode = &api.ServiceSpec_GlobalJob{GlobalJob: &api.GlobalJob{}}
		if got := judged(s, nil).State; got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
