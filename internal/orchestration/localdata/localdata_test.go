package localdata_test

import (
	"testing"

	"holdfast/api"
	"holdfast/internal/orchestration/localdata"
)

func TestHomes(t *testing.T) {
	former := &api.SlotHome{NodeID: "former", Hostname: "former-host"}
	for name, c := range map[string]struct {
		state api.TaskState
		slot  *api.SlotState
		want  api.SlotHome
	}{
		"a task stores its home":          {api.TaskState_RUNNING, &api.SlotState{Home: "home"}, api.SlotHome{NodeID: "home"}},
		"a first task has run":            {api.TaskState_RUNNING, nil, api.SlotHome{NodeID: "own"}},
		"a task without a home is new":    {api.TaskState_PREPARING, nil, api.SlotHome{NodeID: "vacated"}},
		"a slot is moving to a new node":  {api.TaskState_PREPARING, &api.SlotState{FormerHome: former}, *former},
		"a slot has run on that new node": {api.TaskState_RUNNING, &api.SlotState{FormerHome: former}, api.SlotHome{NodeID: "own"}},
	} {
		t.Run(name, func(t *testing.T) {
			service := &api.Service{Homes: []*api.SlotHome{{Slot: 2, NodeID: "vacated"}}}
			task := &api.Task{
				Slot: 2, NodeID: "own", SlotState: c.slot, DesiredState: api.TaskState_RUNNING, Status: api.TaskStatus{State: c.state},
			}

			homes := localdata.Homes(service, []*api.Task{task})

			c.want.Slot = 2
			if len(homes) != 1 || !homes[0].Equal(&c.want) {
				t.Errorf("got %v, want %v", homes, &c.want)
			}
		})
	}
}
