package service

import (
	"testing"

	"holdfast/api"
	"holdfast/internal/model/kinds"
)

func TestListShowsUpdatesThatHaveStopped(t *testing.T) {
	for want, c := range map[string]struct {
		update api.UpdateStatus
		note   string
	}{
		"":                                 {update: api.UpdateStatus{State: api.UpdateStatus_UPDATING}},
		"update failed":                    {update: api.UpdateStatus{State: api.UpdateStatus_PAUSED}},
		"rollback failed; 1 task is ready": {api.UpdateStatus{State: api.UpdateStatus_ROLLBACK_PAUSED}, "1 task is ready"},

		"update paused: waiting for ctl service resume": {update: api.UpdateStatus{State: api.UpdateStatus_PAUSED, PausedByUser: true}},
	} {
		notes := map[string]string{"s": c.note}
		if addUpdates(notes, []kinds.Object{&api.Service{ID: "s", UpdateStatus: &c.update}}); notes["s"] != want {
			t.Errorf("got %q, want %q", notes["s"], want)
		}
	}
}
