package dispatcher_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
)

func exited(code int32) *api.TaskStatus {
	s := &api.TaskStatus{State: api.TaskState_FAILED}
	if s.RuntimeStatus = (&api.TaskStatus_Container{Container: &api.ContainerStatus{ExitCode: code}}); code == 0 {
		s.State = api.TaskState_COMPLETE
	}
	return s
}

// play lets the engine of the task "t" take steps.
func (f *fixture) play(steps []string) {
	w := f.connect("n")
	reports := map[string]*api.TaskStatus{
		"ready": {State: api.TaskState_READY}, "running": {State: api.TaskState_RUNNING}, "shutdown": {State: api.TaskState_SHUTDOWN},
		"0": exited(0), "1": exited(1), "143": exited(143), "missing": {State: api.TaskState_FAILED, Err: "No such container: web.1.t"},
		"starting":     {State: api.TaskState_STARTING},
		"cannot-start": {State: api.TaskState_FAILED, Message: "starting", Err: "No such container: web.1.t"},
	}
	for _, step := range steps {
		switch pause, err := time.ParseDuration(step); {
		case reports[step] != nil:
			w.send("t", reports[step])
		case err == nil:
			time.Sleep(pause)
		case step == "start" || step == "reconnect":
			last := w.session.GetSessionID()
			w.leave()
			if w = f.connect("n"); step == "reconnect" {
				w.previous = last
			}
			w.begin()
			go w.beat()
		default:
			f.t.Fatalf("unknown step %q", step)
		}
	}
}

func TestHowTasksEnd(t *testing.T) {
	const complete, failed, orphaned = api.TaskState_COMPLETE, api.TaskState_FAILED, api.TaskState_ORPHANED
	none := func(t *api.Task) { t.Spec.Restart = &api.RestartPolicy{Condition: api.RestartPolicy_NONE} }
	onFailure := func(t *api.Task) { t.Spec.Restart = &api.RestartPolicy{Condition: api.RestartPolicy_ON_FAILURE} }
	job := func(t *api.Task) { onFailure(t); t.JobIteration = &api.Version{} }
	for name, c := range map[string]struct {
		kind  func(*api.Task)
		steps string
		want  api.TaskState
	}{
		"a later report":               {none, "running 0 1s shutdown", complete},
		"two reports at once":          {none, "running 0 shutdown", complete},
		"clean restart":                {none, "running 1s start running missing missing", orphaned},
		"clean restart while prepared": {none, "ready 1s start ready 1h missing", orphaned},
		"killed engine":                {none, "running 1s start running 1s 0 0", orphaned},
		"several sessions":             {none, "running 1s start running reconnect 1s reconnect 143", orphaned},
		"machine shuts down":           {none, "running 1s 143 1s start running missing", orphaned},
		"machine shuts down, exit 0":   {onFailure, "running 1s 0 1s start 0", orphaned},
		"shuts down while starting":    {onFailure, "starting 1s running 0 1s start 0", orphaned},
		"stopped by hand":              {none, "running 1s 143", failed},
		"stopped as the link breaks":   {none, "running 1s 143 reconnect 143", failed},
		"exit just before a restart":   {none, "running 1s 1 start running missing", failed},
		"outlives a restart":           {none, "running 1s start running 1m 1", failed},
		"outlives it by a session":     {none, "running 1s start running 1h reconnect 1", failed},
		"starts after a restart":       {none, "ready 1s start running 1s 1", failed},
		"starts between two sessions":  {none, "ready 1s start running 1s reconnect 1", failed},
		"job completes":                {job, "running 1s start running 0", complete},
		"job is interrupted":           {job, "running 1s start running 143", orphaned},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				f.join("n")
				f.assign("t", "n")
				f.change("t", c.kind)
				f.play(strings.Fields("start " + c.steps + " 5s"))
				if got := f.task("t"); got.Status.State != c.want || got.EndedAt == nil {
					t.Errorf("it is %v since %v, want %v", got.Status.State, got.EndedAt, c.want)
				}
			})
		})
	}
}

// In a start-first update, the state RUNNING of a task with a volume costs the task that it replaces.
func TestTaskThatOnlySeemsToRun(t *testing.T) {
	for _, condition := range []api.RestartPolicy_RestartCondition{api.RestartPolicy_ANY, api.RestartPolicy_ON_FAILURE} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			f.join("n")
			f.assign("t", "n")
			f.change("t", func(t *api.Task) {
				t.Spec.Restart = &api.RestartPolicy{Condition: condition}
				t.Spec.Runtime = &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "app", Mounts: []*api.Mount{{Source: "/srv"}}}}
			})
			f.play(strings.Fields("start 1m starting 1m running 20ms 0 5s"))
			if got := f.task("t"); !task.Complete(got) || got.RunningAt != nil {
				t.Errorf("with the condition %v, it is %v, and ran at %v", condition, got.Status.State, got.RunningAt)
			}
		})
	}
}

// Only a task that has certainly not run counts as pruned, because a job that must not run twice is then started again.
func TestPrunedContainers(t *testing.T) {
	for steps, want := range map[string]bool{
		"ready 1s cannot-start":                true,
		"ready 1s start ready 1h cannot-start": true,
		"starting 1s start cannot-start":       false,
		"ready 1s missing":                     false,
		"running 1s cannot-start":              false,
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			f.join("n")
			f.assign("t", "n")
			f.play(strings.Fields("start " + steps + " 5s"))
			if got := f.task("t"); got.Status.State != api.TaskState_ORPHANED || task.Pruned(got) != want {
				t.Errorf("after %s, the status is %v", steps, got.Status)
			}
		})
	}
}
