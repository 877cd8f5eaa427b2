package placement

import (
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/internal/manager/docker/dockerview"
	"holdfast/internal/model/orchestration/taskreason"
)

// Docker's clients get Swarm's words for why a task is pending.
func TestReasonsForDockerClients(t *testing.T) {
	for why, want := range map[refusal]string{
		constrained:                              "(scheduling constraints not satisfied on 2 nodes)",
		otherSystem:                              "(unsupported platform on 2 nodes)",
		full:                                     "(insufficient resources on 2 nodes)",
		crowded:                                  "(max replicas per node limit exceed)",
		portTaken:                                "(host-mode port already in use on 2 nodes)",
		drained:                                  "(2 nodes not available for new tasks): 2 nodes are drained",
		refusal(taskreason.Plugin).with("log x"): "(missing plugin on 2 nodes): 2 nodes are without the log plugin x",
	} {
		stored := &api.Task{Status: api.TaskStatus{State: api.TaskState_PENDING}}
		noNode(refusals{why: 2}).Set(&stored.Status)
		got := dockerview.Task(stored).Status
		if strings.TrimPrefix(got.Err, "no suitable node ") != want || got.Message != "pending task scheduling" {
			t.Errorf("%s: got %q and %q, want %q", why, got.Message, got.Err, want)
		}
	}
}
