package taskexec

import (
	"fmt"
	"io"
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
		for _, chosen := range choose([]*api.Task{
			task("ten", 10, "up", running, running), task("lost", 1, "down", api.TaskState_SHUTDOWN, running),
			task("failed", 2, "up", running, api.TaskState_FAILED), task("unhealthy", 3, "up", running, api.TaskState_STARTING),
			task("five", 5, "up", running, running),
		}, slot, slot != "", nodes) {
			got = append(got, chosen.ID)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("slot %q: got %v, want %s", slot, got, want)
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
