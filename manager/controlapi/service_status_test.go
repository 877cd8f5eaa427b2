package controlapi_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// "service ls" counts by the store's indexes, and "service why" by the tasks themselves.
func TestWhyAgreesWithLs(t *testing.T) {
	r, nodes := newFixture(t), map[string]*api.Node{}
	for state, name := range api.NodeStatus_State_name {
		r.write(func(tx *store.Tx) (err error) {
			nodes[name], err = store.Nodes.Create(tx, &api.Node{ID: name, Status: api.NodeStatus{State: api.NodeStatus_State(state)}})
			return err
		})
	}
	for seed := range uint64(300) {
		s, tasks := r.drawService(seed)
		resp, err := r.ListServiceStatuses(r.ctx, &api.ListServiceStatusesRequest{Services: []string{s.ID}})
		if err != nil {
			t.Fatal(err)
		}
		ls, why := resp.Statuses[0], strings.Join(progress.Explain(s, tasks, nodes), "\n")
		want := fmt.Sprintf(`^%d of %d tasks are running`, ls.RunningTasks, ls.DesiredTasks)
		if servicespec.IsJob(&s.Spec) {
			want = fmt.Sprintf(`^%d of \d+ tasks are complete, %d run`, ls.CompletedTasks, ls.RunningTasks)
		}
		if !regexp.MustCompile(want).MatchString(why) {
			t.Errorf("seed %d: ls says %v, and why says\n%s", seed, ls, why)
		}
		lost := slices.ContainsFunc(tasks, func(t *api.Task) bool { return t.NodeID == "DOWN" && task.Wanted(t) && task.Running(t) })
		if lost && !strings.Contains(why, "is down") {
			t.Errorf("seed %d: why does not say that a node is down:\n%s", seed, why)
		}
	}
}

// drawService stores a service in any mode, with tasks in any states. It returns the tasks sorted.
func (r *fixture) drawService(seed uint64) (s *api.Service, tasks []*api.Task) {
	random := rand.New(rand.NewPCG(seed, 0))
	oneOf := func(words ...string) string { return words[random.IntN(len(words))] }
	state := func(words ...string) api.TaskState { return api.TaskState(api.TaskState_value[oneOf(words...)]) }
	spec, mode := serviceSpec(fmt.Sprint("s", seed)), oneOf("replicated", "replicated", "global", "replicated-job", "global-job")
	kinds.SetServiceMode(spec, mode, random.Uint64N(5))
	s = r.create(spec)
	for range random.IntN(12) {
		t := &api.Task{
			ServiceID: s.ID, Spec: s.Spec.Task, NodeID: oneOf("READY", "DOWN", "UNKNOWN", "DISCONNECTED", "removed"),
			DesiredState: state("READY", "RUNNING", "COMPLETE", "SHUTDOWN", "REMOVE"),
			Status: api.TaskStatus{
				State: state("PENDING", "READY", "RUNNING", "RUNNING", "RUNNING", "COMPLETE", "FAILED", "ORPHANED"), Err: oneOf("", "an error"),
			},
		}
		t.SlotState = &api.SlotState{Final: task.Ended(t) && random.IntN(2) == 0}
		if strings.HasPrefix(mode, "replicated") {
			t.Slot = 1 + random.Uint64N(4)
		}
		if servicespec.IsJob(spec) {
			t.JobIteration = &api.Version{Index: random.Uint64N(2)}
		}
		r.write(func(tx *store.Tx) (err error) {
			t, err = store.Tasks.Create(tx, t)
			return err
		})
		tasks = append(tasks, t)
	}
	task.Sort(tasks)
	return s, tasks
}
