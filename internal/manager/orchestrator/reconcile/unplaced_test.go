package reconcile

import (
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
)

func TestStoppedTaskNoLongerLacksANode(t *testing.T) {
	f := newFixture(t)
	f.report("t1 unplaced")

	stopped := &draft{Task: f.task("t1").Copy()}
	stopped.stop(whyReplaced, clock{})

	if s := stopped.Status; s.State != api.TaskState_SHUTDOWN || s.Err != "" {
		t.Errorf("the task is %v, with the error %q", s.State, s.Err)
	}
}

func TestAbandonedMoveKeepsItsReason(t *testing.T) {
	f := newFixture(t, replicas(2))
	f.HistoryLimit = 5
	f.report("t1@a running", "t2@a running")
	f.pass(time.Hour)
	f.Service.Rebalancing = true
	f.settle()

	f.report("t3 unplaced")

	tasks := slices.Clone(f.Tasks)
	task.Sort(tasks)
	if why := progress.Unmoved(tasks); len(why) != 1 || !strings.HasSuffix(why[0], ": no suitable node") {
		t.Errorf("the reasons are %q; tasks: %v", why, f)
	}
}
