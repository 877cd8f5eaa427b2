package clusterstate_test

import (
	"strings"
	"testing"

	"holdfast/api/holdfast"
	"holdfast/internal/model/clusterstate"
)

func TestOnlyMachinesThatAreOnAreAdvisedToJoin(t *testing.T) {
	members := []*holdfast.Member{{Hostname: "on", Reachable: true}, {Hostname: "off"}}
	for names, end := range map[string]string{
		"off":    "sockets: off",
		"alone":  "sockets: alone",
		"off on": "sockets: off, on. If the engine of on has left the cluster, run this on its machine: ctl node join-engine --manager",
	} {
		if got := clusterstate.Unfed(strings.Fields(names), members); !strings.HasSuffix(got, end) {
			t.Errorf("%s: got %q, want it to end with %q", names, got, end)
		}
	}
}
