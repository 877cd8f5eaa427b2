package servicelist

import (
	"testing"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/command/docker"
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
		facts := Facts{Statuses: map[string]*docker.Status{"s": {Note: c.note}}, Confirmed: true}
		if got := facts.note(&api.Service{ID: "s", UpdateStatus: &c.update}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
