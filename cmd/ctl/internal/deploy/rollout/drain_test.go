package rollout

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
)

// What holds up the task "old" on the drained node "nold".
func TestHoldUp(t *testing.T) {
	older := func(created uint64, x *api.Task) *api.Task {
		x.Meta.CreatedVersion.Index = created
		return x
	}
	failed := with(newTask("failed", 1, api.TaskState_REJECTED), api.TaskState_SHUTDOWN, "no such image")
	waiting := with(newTask("next", 1, pending), api.TaskState_READY, "no suitable node: 2 nodes are without a free host port")
	waiting.Status.Message = "waiting for a node"
	const noNode = "keeps running: its successor is waiting for a node: 2 nodes are without a free host port (--deadline or --force stops it)"
	for name, c := range map[string]struct {
		old   api.TaskState // the desired state of the task
		tasks []*api.Task   // that came after it
		want  string
	}{
		"its turn comes": {running, nil, "keeps running until other tasks of the service run elsewhere"},
		"it stops":       {api.TaskState_SHUTDOWN, []*api.Task{older(2, newTask("next", 1, running))}, "is stopping, with a grace period of 10s"},
		"no node":        {running, []*api.Task{older(2, waiting)}, noNode},
		"another is coming": {
			running,
			[]*api.Task{older(2, newTask("next", 1, preparing))},
			"keeps running until its successor starts on worker; the successor is preparing",
		},
		"it is tried again": {
			running,
			[]*api.Task{older(2, failed), older(3, with(newTask("next", 1, pending), api.TaskState_READY, ""))},
			"keeps running: its successor failed, and will be retried: no such image",
		},
		"of another service": {
			running,
			[]*api.Task{older(2, newTask("next", 2, preparing))},
			"keeps running until other tasks of the service run elsewhere",
		},
	} {
		s := &service{name: "web", leaves: []string{"nold"}, tasks: map[string]*api.Task{
			"old": older(1, with(newTask("old", 1, running), c.old, "")),
		}}
		for _, o := range c.tasks {
			s.tasks[o.ID] = o
		}
		nodes := map[string]*api.Node{"nnext": {ID: "nnext", Description: &api.NodeDescription{Hostname: "worker"}}}
		if got := strings.Join(s.left(nodes), "; "); got != "web.1 "+c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

// Waiting ends when the node is empty, also if the service is not complete by then.
// The command does not give up on a task before the deadline that will stop it.
func TestPatienceCountsFromDeadline(t *testing.T) {
	start := time.Unix(1000, 0)
	drain := &api.Drain{Since: &types.Timestamp{Seconds: start.Unix()}, Deadline: types.DurationProto(time.Hour)}
	s := &service{leaves: []string{"nold"}, moved: start, tasks: map[string]*api.Task{"old": newTask("old", 1, running)}}
	end := s.judgeLeaving(start.Add(time.Minute), map[string]*api.Node{"nold": {Spec: api.NodeSpec{Drain: drain}}}, time.Second)
	if got := end.Sub(start); s.over || got != time.Hour+idleFactor*time.Second {
		t.Errorf("it gives up after %v", got)
	}
}

func TestUntilEmpty(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, out := newCluster(), &bytes.Buffer{}
		w := newWaiter(environment(t, out), []string{"s"}, 0)
		w.services["s"].leaves = []string{"nold"}
		start := time.Now()
		go func() {
			cluster.has(web(1), newTask("old", 1, running))
			time.Sleep(20 * time.Second)
			cluster.change(with(newTask("old", 1, running), api.TaskState_SHUTDOWN, ""))
			time.Sleep(time.Second)
			cluster.change(with(newTask("old", 1, api.TaskState_SHUTDOWN), api.TaskState_SHUTDOWN, ""))
		}()
		if err := w.run(t.Context(), cluster); err != nil {
			t.Error(err)
		}
		if took := time.Since(start).Round(time.Second); took != 21*time.Second || !strings.HasSuffix(out.String(), "no tasks are left\n") {
			t.Errorf("it took %v, and said %q", took, out)
		}
	})
}
