package orchestrator_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/manager/rules/jobrun"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// theJob is the only job of a test.
const theJob = "job"

// job creates a job, as the rules do. Its containers run until the test lets them end.
func (w *world) job(name string, change func(*api.ServiceSpec)) {
	w.t.Helper()
	w.update(func(tx *store.Tx) error {
		s := &api.Service{ID: name, SpecVersion: &api.Version{}, JobStatus: &api.JobStatus{JobIteration: &api.Version{}}, Spec: api.ServiceSpec{
			Annotations: api.Annotations{Name: name}, Mode: &api.ServiceSpec_ReplicatedJob{ReplicatedJob: &api.ReplicatedJob{TotalCompletions: 1}},
			Task: api.TaskSpec{
				Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "batch"}}, Restart: &api.RestartPolicy{Delay: types.DurationProto(0), Condition: api.RestartPolicy_ANY},
			},
		}}
		change(&s.Spec)
		if s.NextRun = jobrun.Next(&s.Spec, tx.Now()); s.NextRun == nil {
			jobrun.Begin(s, nil, tx.Now())
		}
		_, err := store.Services.Create(tx, s)
		return err
	})
}

// states returns how many tasks of a job are in each state, as "2 COMPLETE, 1 RUNNING". The history of earlier runs is left out.
func (w *world) states(service string) string {
	w.t.Helper()
	w.settle()
	counts := map[string]int{}
	for _, t := range w.tasks(service) {
		if task.OfRun(store.Services.Get(w.store.Root(), service), t) || !task.Ended(t) {
			counts[t.Status.State.String()]++
		}
	}
	var all []string
	for state, n := range counts {
		all = append(all, fmt.Sprint(n, " ", state))
	}
	slices.Sort(all)
	return strings.Join(all, ", ")
}

func TestReplicatedJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a", "b")
		expect := func(when, want string) {
			t.Helper()
			if got := w.states(theJob); got != want {
				t.Errorf("%s: %s, want %s", when, got, want)
			}
		}
		w.job(theJob, func(s *api.ServiceSpec) {
			s.Mode = &api.ServiceSpec_ReplicatedJob{ReplicatedJob: &api.ReplicatedJob{TotalCompletions: 5, MaxConcurrent: 2}}
		})
		expect("at first", "2 RUNNING")
		w.exit["batch"] = api.TaskState_COMPLETE
		expect("after they could end", "5 COMPLETE")
		time.Sleep(time.Hour)
		expect("later", "5 COMPLETE")

		delete(w.exit, "batch")
		w.change(theJob, func(s *api.ServiceSpec) { s.Task.ForceUpdate++ })
		expect("when it runs again", "2 RUNNING")

		w.exit["batch"] = api.TaskState_FAILED
		w.change(theJob, func(s *api.ServiceSpec) {
			s.Task.Restart.MaxAttempts = 2
			s.GetReplicatedJob().TotalCompletions, s.GetReplicatedJob().MaxConcurrent = 1, 1
		})
		w.pass(time.Hour)
		expect("after all attempts", "3 FAILED")
	})
}

func TestGlobalJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a", "b")
		w.exit["batch"] = api.TaskState_COMPLETE
		time.Sleep(time.Second)
		w.job(theJob, func(s *api.ServiceSpec) { s.Mode = &api.ServiceSpec_GlobalJob{GlobalJob: &api.GlobalJob{}} })
		for _, step := range []struct {
			name string
			do   func()
			want string
		}{
			{"at first", func() {}, "2 COMPLETE"},
			{"after a node has joined", func() { time.Sleep(time.Second); w.node("c", func(*api.Node) {}) }, "2 COMPLETE"},
			{"after one was drained", func() { w.node("a", func(n *api.Node) { n.Spec.Availability = api.NodeSpec_DRAIN }) }, "2 COMPLETE"},
			{"after that is over", func() { w.node("a", func(n *api.Node) { n.Spec.Availability = api.NodeSpec_ACTIVE }) }, "2 COMPLETE"},
			{"when it runs again", func() { w.change(theJob, func(s *api.ServiceSpec) { s.Task.ForceUpdate++ }) }, "3 COMPLETE"},
		} {
			step.do()
			if got := w.states(theJob); got != step.want {
				t.Errorf("%s: %s, want %s", step.name, got, step.want)
			}
		}
	})
}
