package rollout

import (
	"testing"

	"holdfast/api"
)

func TestReturnCounts(t *testing.T) {
	nodes := map[string]*api.Node{}
	for id, hostname := range map[string]string{"old": "a", "new": "a", "other": "b"} {
		nodes[id] = &api.Node{ID: id, Description: &api.NodeDescription{Hostname: hostname}}
	}
	s := &api.Service{LeftData: []*api.LeftData{{Slot: 1, NodeID: "old", Hostname: "a"}}}
	for name, c := range map[string]struct {
		node             string
		state            api.TaskState
		onTheWay, astray int
	}{
		"its record is about to end": {"old", api.TaskState_RUNNING, 1, 0},
		"it starts on a namesake":    {"new", api.TaskState_STARTING, 1, 0},
		"it runs on a namesake":      {"new", api.TaskState_RUNNING, 0, 0},
		"it runs elsewhere":          {"other", api.TaskState_RUNNING, 0, 1},
	} {
		tasks := []*api.Task{{Slot: 1, NodeID: c.node, DesiredState: api.TaskState_RUNNING, Status: api.TaskStatus{State: c.state}}}
		if onTheWay, astray := (&Return{Slots: []uint64{1}}).count(s, tasks, nodes); onTheWay != c.onTheWay || astray != c.astray {
			t.Errorf("%s: %d on the way, and %d astray", name, onTheWay, astray)
		}
	}
}
