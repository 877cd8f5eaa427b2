package dockerview

import (
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/orchestration/taskreason"
)

func TestDockersWordsDoNotDependOnOurs(t *testing.T) {
	for _, w := range wordings() {
		object, _, _ := strings.Cut(w.objects, " ")
		e := w.own.At(w.field, "1", "2", "3", "4", "5").On(object, "x")
		if w.own == anyError {
			e = errkind.Field(w.field, "is wrong").On(object, "x")
		}
		own := e.Error()
		wantCode, want := Error(e)
		if wantCode != w.code || strings.Contains(want, "{") {
			t.Errorf("%s: got %v %q", own, wantCode, want)
		}
		e.Msg = "has other words now"
		if code, text := Error(e); code != wantCode || strings.ReplaceAll(text, e.Error(), own) != want {
			t.Errorf("%s: got %v %q after a rewording, and %q before", own, code, text, want)
		}
	}
}

func TestTaskByItsCode(t *testing.T) {
	const pending, scheduling = api.TaskState_PENDING, "pending task scheduling"
	refused := taskreason.Refused([]*api.NodeRefusal{
		{Code: taskreason.Constraint, Argument: "node.role==manager", Nodes: 1}, {Code: taskreason.Resources, Nodes: 2},
	})
	for _, c := range []struct {
		state        api.TaskState
		status       taskreason.Status
		message, err string
	}{
		{pending, refused, scheduling, "no suitable node (insufficient resources on 2 nodes; scheduling constraints not satisfied on 1 node)"},
		{pending, taskreason.Refused(nil), scheduling, "no suitable node: other"},
		{pending, taskreason.WaitingForAddress("full"), scheduling, "other"},
		{api.TaskState_ASSIGNED, taskreason.AssignedTo("a"), "scheduler assigned task to node", "other"},
		{api.TaskState_ORPHANED, taskreason.OfRemovedNode(), "Task belonged to a node that has been deleted", "other"},
		{api.TaskState_FAILED, refused, "reworded", "other"},
	} {
		stored := &api.Task{Status: api.TaskStatus{State: c.state, Message: "reworded", Err: "other", Reason: c.status.Reason}}
		if got := Task(stored).Status; got.Message != c.message || got.Err != c.err {
			t.Errorf("got %q and %q, want %q and %q", got.Message, got.Err, c.message, c.err)
		}
	}
}
