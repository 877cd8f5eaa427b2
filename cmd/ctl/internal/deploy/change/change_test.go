package change

import (
	"testing"

	"holdfast/api"
	"holdfast/errkind"
)

func TestRestartLeavesAPausedUpdateAlone(t *testing.T) {
	for state, refused := range map[api.UpdateStatus_UpdateState]bool{
		api.UpdateStatus_UPDATING: false, api.UpdateStatus_COMPLETED: false,
		api.UpdateStatus_PAUSED: true, api.UpdateStatus_ROLLBACK_PAUSED: true,
	} {
		s := &api.Service{UpdateStatus: &api.UpdateStatus{State: state}}
		if err := Restart(s); errkind.Is(err, errkind.Refused) != refused || (s.Spec.Task.ForceUpdate == 0) != refused {
			t.Errorf("%v: got %v, and the counter is %d", state, err, s.Spec.Task.ForceUpdate)
		}
	}
}
