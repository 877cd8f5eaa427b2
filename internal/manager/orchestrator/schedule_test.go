package orchestrator_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

func (w *world) theJob() *api.Service { return store.Services.Get(w.store.Root(), theJob) }

// runs returns the runs of the job, the newest first, such as "2 running due 01:00 from 01:00:00".
func (w *world) runs() string {
	w.t.Helper()
	w.settle()
	var all []string
	for _, r := range w.theJob().JobRuns {
		text := fmt.Sprint(r.Iteration.GetIndex(), " ", display.Word(r.Outcome))
		if r.DueAt != nil {
			text += store.Time(r.DueAt).UTC().Format(" due 15:04")
		}
		if r.StartedAt != nil {
			text += store.Time(r.StartedAt).UTC().Format(" from 15:04")
		}
		all = append(all, text)
	}
	return strings.Join(all, ", ")
}

func (w *world) wantRuns(when, want string) {
	w.t.Helper()
	if got := w.runs(); got != want {
		w.t.Errorf("%s: %s\nwant %s", when, got, want)
	}
}

func hourly(o api.Schedule_Overlap) func(*api.ServiceSpec) {
	return func(s *api.ServiceSpec) { s.Schedule = &api.Schedule{Cron: "@hourly", Overlap: o} }
}

func force(s *api.ServiceSpec) { s.Task.ForceUpdate++ }

// A job with a schedule runs when it is due, and not when it is created or changed. Virtual time begins at midnight.
func TestSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a")
		w.exit["batch"], w.exit["batch:2"] = api.TaskState_COMPLETE, api.TaskState_COMPLETE
		w.job(theJob, hourly(api.Schedule_SKIP))
		time.Sleep(59 * time.Minute)
		w.wantRuns("before it is due", "")
		time.Sleep(time.Minute)
		w.wantRuns("when it is due", "1 complete due 01:00 from 01:00")
		version := w.theJob().SpecVersion.Index
		w.change(theJob, image("batch:2"))
		w.wantRuns("after a change", "1 complete due 01:00 from 01:00")
		time.Sleep(time.Hour)
		w.wantRuns("an hour later", "2 complete due 02:00 from 02:00, 1 complete due 01:00 from 01:00")
		if tasks := w.tasks(theJob); len(tasks) != 2 || tasks[1].Spec.GetContainer().Image != "batch:2" {
			t.Errorf("want the task of the first run, and one with the new image: %v", tasks)
		}
		if now := w.theJob(); now.PreviousSpec.Task.GetContainer().Image != "batch" || now.SpecVersion.Index <= version {
			t.Errorf("a run counts as a change of the spec: the one before is %v", now.PreviousSpec)
		}
		time.Sleep(time.Minute)
		w.change(theJob, force)
		w.wantRuns("when it is forced", "3 complete from 02:01, 2 complete due 02:00 from 02:00, 1 complete due 01:00 from 01:00")

		w.change(theJob, func(s *api.ServiceSpec) { s.Schedule.Suspended = true })
		time.Sleep(5 * time.Hour)
		w.change(theJob, func(s *api.ServiceSpec) { s.Schedule.Suspended = false })
		w.wantRuns("after it was suspended", "3 complete from 02:01, 2 complete due 02:00 from 02:00, 1 complete due 01:00 from 01:00")
		if next := store.Time(w.theJob().NextRun).UTC().Hour(); next != 8 {
			t.Errorf("it is due at %d, want 8", next)
		}
	})
}

// What happens if a run is due while the last one goes on. No two of them ever run at once.
func TestOverlap(t *testing.T) {
	for overlap, want := range map[api.Schedule_Overlap]struct{ due, done string }{
		api.Schedule_SKIP:    {"0 skipped due 02:00, 1 running due 01:00 from 01:00", "0 skipped due 02:00, 1 complete due 01:00 from 01:00"},
		api.Schedule_REPLACE: {"2 running due 02:00 from 02:00, 1 replaced due 01:00 from 01:00", "2 complete due 02:00 from 02:00, 1 replaced due 01:00 from 01:00"},
		api.Schedule_WAIT:    {"1 running due 01:00 from 01:00", "2 complete due 02:00 from 02:01, 1 complete due 01:00 from 01:00"},
	} {
		t.Run(display.Word(overlap), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, "a")
				w.job(theJob, hourly(overlap))
				time.Sleep(time.Hour)
				w.settle()
				time.Sleep(time.Hour)
				w.wantRuns("when the next one is due", want.due)
				if got := w.states(theJob); got != "1 RUNNING" {
					t.Errorf("there are %s", got)
				}
				time.Sleep(time.Minute)
				w.exit["batch"] = api.TaskState_COMPLETE
				w.wantRuns("when its task may end", want.done)
			})
		})
	}
}

// Runs that were due while there was no leader are one run. The last runs are kept, and also the one that goes on.
func TestMissedRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newStore(t, "a")
		w.job(theJob, hourly(api.Schedule_SKIP))
		time.Sleep(4*time.Hour + time.Minute)
		stop := w.run()
		w.wantRuns("after a leader was elected", "1 running due 01:00 from 04:01")
		stop()
		time.Sleep(2 * time.Hour)
		defer w.run()()
		w.wantRuns("after the next one was", "0 skipped due 05:00, 1 running due 01:00 from 04:01")
		time.Sleep(40 * time.Hour)
		w.settle()
		if runs := w.theJob().JobRuns; len(runs) != 20 || runs[19].Outcome != api.JobRun_RUNNING {
			t.Errorf("there are %d runs: %s", len(runs), w.runs())
		}
	})
}

// A job whose task has used up its attempts has failed.
func TestFailedJob(t *testing.T) {
	global := func(s *api.ServiceSpec) { s.Mode = &api.ServiceSpec_GlobalJob{GlobalJob: &api.GlobalJob{}} }
	for name, c := range map[string]struct {
		spec  func(*api.ServiceSpec)
		nodes []string
		tasks string
		why   string
	}{
		"replicated": {func(s *api.ServiceSpec) {
			s.GetReplicatedJob().TotalCompletions, s.GetReplicatedJob().MaxConcurrent = 5, 1
		}, []string{"a"}, "3 FAILED", "task 1 has failed 3 times: exit code 1"},
		"global":              {global, []string{"a", "b"}, "6 FAILED", "the task on a has failed 3 times: exit code 1; 1 more failed"},
		"global without node": {global, nil, "", "there was no node for it"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, c.nodes...)
				w.exit["batch"] = api.TaskState_FAILED
				time.Sleep(time.Second)
				w.job(theJob, func(s *api.ServiceSpec) {
					s.Task.Restart.MaxAttempts = 2
					c.spec(s)
				})
				w.pass(time.Hour)
				if got := w.states(theJob); got != c.tasks {
					t.Errorf("there are %s, want %s", got, c.tasks)
				}
				if last := servicespec.LastJobRun(w.theJob()); last.Outcome != api.JobRun_FAILED || last.Message != c.why {
					t.Errorf("%v: %q, want %q", last.Outcome, last.Message, c.why)
				}
			})
		})
	}
}
