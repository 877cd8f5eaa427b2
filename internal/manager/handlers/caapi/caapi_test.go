package caapi

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

func TestOnlyAPersonsDeadlineShowsTheKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if hasDeadlineOfPerson(t.Context()) {
			t.Error("a request without a deadline counts as a person's")
		}
		for left, want := range map[time.Duration]bool{
			time.Second: false, 5 * time.Second: false, 6 * time.Second: true, 20 * time.Second: true, time.Minute: false, time.Hour: false,
		} {
			ctx, cancel := context.WithTimeout(t.Context(), left)
			if got := hasDeadlineOfPerson(ctx); got != want {
				t.Errorf("with %v left: got %v, want %v", left, got, want)
			}
			cancel()
		}
	})
}

func TestLoopbackEngineRefusesOtherMachines(t *testing.T) {
	const elsewhere = "192.0.2.77"
	for name, c := range map[string]struct {
		addr, from string
		state      api.NodeStatus_State
		refused    bool
	}{
		"from another machine":    {"127.0.0.1:2378", elsewhere, api.NodeStatus_READY, true},
		"from this machine":       {"127.0.0.1:2378", "127.0.0.2", api.NodeStatus_READY, false},
		"the engine has left":     {"127.0.0.1:2378", elsewhere, api.NodeStatus_DOWN, false},
		"the engine is reachable": {"192.0.2.1:2378", elsewhere, api.NodeStatus_READY, false},
	} {
		_, err := storetest.New(t).Update(t.Context(), func(tx *store.Tx) error {
			if _, err := store.Nodes.Create(tx, &api.Node{
				Role: api.NodeRole_MANAGER, ManagerEngine: &api.ManagerEngine{Addr: c.addr}, Status: api.NodeStatus{State: c.state},
			}); err != nil {
				return err
			}
			return checkLoopback(tx, c.from)
		})
		if (err != nil) != c.refused || c.refused && !strings.Contains(err.Error(), "loopback address") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
