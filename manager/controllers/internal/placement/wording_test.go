package placement

import (
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/manager/internal/dockerview"
)

// Docker's clients get Swarm's words for why a task is pending. Package dockerview derives them from the texts of this package.
func TestReasonsForDockerClients(t *testing.T) {
	for why, want := range map[refusal]string{
		constrained:                "(scheduling constraints not satisfied on 2 nodes)",
		otherSystem:                "(unsupported platform on 2 nodes)",
		full:                       "(insufficient resources on 2 nodes)",
		crowded:                    "(max replicas per node limit exceed)",
		portTaken:                  "(host-mode port already in use on 2 nodes)",
		drained:                    "(2 nodes not available for new tasks): 2 nodes are drained",
		"without the log plugin x": "(missing plugin on 2 nodes): 2 nodes are without the log plugin x",
	} {
		w := noNode(refusals{why: 2})
		got := dockerview.Task(&api.Task{Status: api.TaskStatus{State: api.TaskState_PENDING, Message: w.Message, Err: w.Err}}).Status
		if strings.TrimPrefix(got.Err, "no suitable node ") != want || got.Message != "pending task scheduling" {
			t.Errorf("%s: got %q and %q, want %q", why, got.Message, got.Err, want)
		}
	}
}
