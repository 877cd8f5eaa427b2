package page

import (
	"strings"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
)

func TestDrainStates(t *testing.T) {
	const run, stop, since = api.TaskState_RUNNING, api.TaskState_SHUTDOWN, 100
	task := func(service string, slot uint64, created int64, desired, state api.TaskState, err string) []*api.Task {
		return []*api.Task{{
			ServiceID: service, ServiceAnnotations: api.Annotations{Name: service}, Slot: slot, NodeID: "n", DesiredState: desired,
			Meta: api.Meta{CreatedAt: &types.Timestamp{Seconds: created}}, Status: api.TaskStatus{State: state, Err: err},
		}}
	}
	running, unplaced := task("db", 1, 1, run, run, ""), task("db", 1, since+1, api.TaskState_READY, api.TaskState_PENDING, "no node")
	for name, c := range map[string]struct {
		left, others []*api.Task
		deadline     *types.Duration
		want         string
	}{
		"no task":       {want: "drained: "},
		"an attachment": {left: task("", 0, 1, run, run, ""), want: "drained: "},
		"a task":        {left: running, want: "draining: tasks have yet to leave the node, such as db.1"},
		"no other node": {left: running, others: unplaced, want: "drain stuck: db.1 cannot move: no node; the tasks keep running"},
		"a deadline": {
			running, unplaced, types.DurationProto(time.Hour),
			"drain stuck: db.1 cannot move: no node; the remaining tasks are stopped at the drain's deadline, in 60m",
		},
		"a stopping task": {left: task("db", 1, 1, stop, run, ""), others: unplaced, want: "draining"},
		"another slot":    {left: task("db", 2, 1, run, run, ""), others: unplaced, want: "draining"},
		"a global task": {
			left: task("db", 0, 1, run, run, ""), others: task("db", 0, since+1, run, api.TaskState_PENDING, "no node"), want: "draining",
		},
		"an earlier failure": {left: running, others: task("db", 1, since-1, stop, api.TaskState_FAILED, "exit"), want: "draining"},
		"a failed successor": {
			left: running, others: task("db", 1, since+1, stop, api.TaskState_REJECTED, "no image"),
			want: "drain stuck: db.1 cannot move, because its successor failed: no image",
		},
	} {
		n := &api.Node{ID: "n", Status: api.NodeStatus{State: api.NodeStatus_READY}, Spec: api.NodeSpec{
			Availability: api.NodeSpec_DRAIN, Drain: &api.Drain{Since: &types.Timestamp{Seconds: since}, Deadline: c.deadline},
		}}
		all := drains{}
		all.add(c.left)
		all.explain(c.others, map[string]*api.Node{n.ID: n})
		got := all.state(n).Word + ": " + strings.Join(all.why(&request{At: time.Unix(since, 0)}, n), "; ")
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
