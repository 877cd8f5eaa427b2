package taskexec

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
)

func TestChoose(t *testing.T) {
	nodes := map[string]*api.Node{"up": {ID: "up"}, "down": {ID: "down", Status: api.NodeStatus{State: api.NodeStatus_DOWN}}}
	task := func(id string, slot uint64, node string, desired, state api.TaskState) *api.Task {
		return &api.Task{ID: id, Slot: slot, NodeID: node, DesiredState: desired, Status: api.TaskStatus{State: state}}
	}
	const running = api.TaskState_RUNNING
	for slot, want := range map[string]string{"": "five ten unhealthy", "1": "lost", "2": "", "3": "unhealthy", "10": "ten", "x": ""} {
		var got []string
		for _, chosen := range choose(slices.DeleteFunc([]*api.Task{
			task("ten", 10, "up", running, running), task("lost", 1, "down", api.TaskState_SHUTDOWN, running),
			task("failed", 2, "up", running, api.TaskState_FAILED), task("unhealthy", 3, "up", running, api.TaskState_STARTING),
			task("five", 5, "up", running, running),
		}, func(t *api.Task) bool { return slot != "" && !inSlot(t, slot, nodes) }), nodes, false) {
			got = append(got, chosen.ID)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("slot %q: got %v, want %s", slot, got, want)
		}
	}
}

func TestChooseEnded(t *testing.T) {
	task := func(id string, slot, created uint64, state api.TaskState, container string) *api.Task {
		status := api.TaskStatus{State: state, RuntimeStatus: &api.TaskStatus_Container{Container: &api.ContainerStatus{ContainerID: container}}}
		return &api.Task{ID: id, Slot: slot, Meta: api.Meta{CreatedVersion: api.Version{Index: created}}, Status: status}
	}
	first, last := task("first", 1, 1, api.TaskState_COMPLETE, "c"), task("last", 1, 2, api.TaskState_FAILED, "c")
	rejected, waiting := task("rejected", 1, 3, api.TaskState_REJECTED, ""), task("waiting", 1, 4, api.TaskState_READY, "c")
	for _, c := range []struct {
		tasks   []*api.Task
		orEnded bool
		want    string
	}{
		{[]*api.Task{task("other", 2, 9, api.TaskState_SHUTDOWN, "c"), first, last, rejected, waiting}, true, "last"},
		{[]*api.Task{last, task("running", 2, 1, api.TaskState_RUNNING, "c")}, true, "running"},
		{[]*api.Task{rejected, waiting}, true, ""},
		{[]*api.Task{last}, false, ""},
	} {
		got := ""
		for _, chosen := range choose(c.tasks, nil, c.orEnded) {
			got += chosen.ID
		}
		if got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestEachIsBoundedAndContinuesAfterAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start, calls := time.Now(), atomic.Int32{}
		err := each(t.Context(), []target{{name: "a"}, {name: "b"}, {name: "c"}, {name: "d"}, {name: "e"}}, 2, func(i int, _ target) error {
			calls.Add(1)
			time.Sleep(time.Second)
			return map[int]error{0: io.EOF}[i]
		})
		if got := fmt.Sprint(err, " ", calls.Load(), " ", time.Since(start)); got != "a: EOF 5 3s" {
			t.Errorf("got %s", got)
		}
	})
}

func TestLineWriter(t *testing.T) {
	var out strings.Builder
	w, long := &lineWriter{out: &out, prefix: "> ", lock: &sync.Mutex{}}, strings.Repeat("x", maxLine)
	for _, piece := range []string{"a", "b\n\nc\n", long, "end"} {
		if _, err := io.WriteString(w, piece); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.flush(); err != nil || out.String() != "> ab\n> \n> c\n> "+long+"\n> end\n" {
		t.Errorf("got %.40q and %v", out.String(), err)
	}
}
