package page

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api/holdfast"
)

func TestProblemsOfMigration(t *testing.T) {
	if got := migration(&holdfast.StatusResponse{}); len(got) > 0 {
		t.Errorf("a healthy cluster has the problems %v", got)
	}
	for want, status := range map[string]*holdfast.StatusResponse{
		"is in progress":        {HandBack: "announcing"},
		"hand-back --abort":     {HandBack: "committed"},
		"Docker now manages":    {HandBack: "found"},
		"sockets: host1, host2": {UnfedEngines: []string{"host1", "host2"}},
	} {
		got := migration(status)
		if len(got) != 1 || !got[0].State.IsProblem() || !strings.Contains(got[0].Why[0], want) {
			t.Errorf("the status %v has the problems %v, want one that says %q", status, got, want)
		}
	}
}

func TestProblemsOfClocks(t *testing.T) {
	member := func(c *holdfast.ClockState, reachable bool) *holdfast.Member {
		return &holdfast.Member{Reachable: reachable, Upkeep: &holdfast.Upkeep{Clock: c}}
	}
	behind := &holdfast.ClockState{Distrusted: true, Difference: types.DurationProto(-time.Hour)}
	stepped := &holdfast.ClockState{Distrusted: true, Step: types.DurationProto(time.Hour)}
	got := wrongClocks(&holdfast.StatusResponse{Members: []*holdfast.Member{
		{Reachable: true}, member(&holdfast.ClockState{}, true), member(behind, false), member(behind, true), member(stepped, true),
	}})
	if len(got) != 2 || !strings.Contains(got[0].Why[0], "1h0m0s behind") || !strings.Contains(got[1].Why[0], "jumped ahead by 1h0m0s") {
		t.Errorf("got %v", got)
	}
}

func TestProblemsThatCanLockOut(t *testing.T) {
	healthy := &holdfast.StatusResponse{Members: []*holdfast.Member{{Addr: "10.0.0.1:2378"}}}
	if got := append(migration(healthy), pendingKey(healthy)...); len(got) > 0 {
		t.Errorf("a healthy cluster has the problems %v", got)
	}
	status := &holdfast.StatusResponse{Members: healthy.Members, AwaitedNodes: []string{"worker2"}, UnlockKeyPending: "unlocked"}
	got := fmt.Sprint(migration(status), pendingKey(status))
	for _, want := range []string{"worker2", "10.0.0.1:2378", "ctl cluster unlock-key"} {
		if !strings.Contains(got, want) {
			t.Errorf("the problems %s lack %q", got, want)
		}
	}
}
