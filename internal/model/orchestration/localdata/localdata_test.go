package localdata_test

import (
	"testing"

	"holdfast/api"
	"holdfast/internal/model/orchestration/localdata"
)

func TestHomes(t *testing.T) {
	for name, c := range map[string]struct {
		state api.TaskState
		slot  *api.SlotState
		want  api.SlotHome
	}{
		"a task stores its home": {api.TaskState_RUNNING, &api.SlotState{Home: "home"}, api.SlotHome{NodeID: "home"}},
		"a first task has run":   {api.TaskState_RUNNING, nil, api.SlotHome{NodeID: "own"}},
		"a vacant slot":          {api.TaskState_SHUTDOWN, &api.SlotState{Home: "old"}, api.SlotHome{NodeID: "vacated"}},
	} {
		t.Run(name, func(t *testing.T) {
			service := &api.Service{Homes: []*api.SlotHome{{Slot: 2, NodeID: "vacated"}}}
			task := &api.Task{
				Slot: 2, NodeID: "own", SlotState: c.slot, DesiredState: c.state, Status: api.TaskStatus{State: c.state},
			}

			homes := localdata.Homes(service, []*api.Task{task})

			c.want.Slot = 2
			if len(homes) != 1 || !homes[0].Equal(&c.want) {
				t.Errorf("got %v, want %v", homes, &c.want)
			}
		})
	}
}
