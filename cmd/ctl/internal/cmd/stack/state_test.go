package stack

import (
	"fmt"
	"testing"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/deploy/glance"
	"holdfast/internal/model/orchestration/servicestate"
)

func TestStateOfAStack(t *testing.T) {
	type states = []servicestate.State
	const running, down = servicestate.Running, servicestate.Down
	for name, c := range map[string]struct {
		states states
		want   servicestate.State
		note   string
	}{
		"no services":        {},
		"a job and a server": {states: states{servicestate.Complete, running}, want: running},
		"scaled to zero":     {states: states{servicestate.NoTasks}, want: servicestate.NoTasks},
		"stopped":            {states: states{servicestate.Stopped, servicestate.Stopped}, want: servicestate.Stopped},
		"one is stopped":     {states: states{servicestate.Stopped, running}, want: glance.PartlyStopped},
		"an update":          {states: states{running, servicestate.Updating}, want: servicestate.Updating},
		"several problems": {
			states: states{servicestate.Degraded, down, running, down}, want: down, note: "s1 and s3: down; s0: degraded. See: ctl stack why shop",
		},
	} {
		var services []*glance.Service
		for i, state := range c.states {
			spec := api.ServiceSpec{Annotations: api.Annotations{Name: fmt.Sprint("s", i)}}
			services = append(services, &glance.Service{Service: &api.Service{Spec: spec}, State: state})
		}
		if got, note := glance.StackState(services), noteOn("shop", services); got != c.want || note != c.note {
			t.Errorf("%s: got %q and %q, want %q and %q", name, got, note, c.want, c.note)
		}
	}
}
