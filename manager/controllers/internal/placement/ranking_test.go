package placement

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"holdfast/api"
)

// A ranking chooses the nodes that choose does, whatever tasks come in which order.
func TestRanking(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0)) //nolint:gosec // the same numbers each time
		var ranked, plain []*host
		for i := range 1 + r.IntN(8) {
			for _, all := range []*[]*host{&ranked, &plain} {
				h := newHost(nil, &api.Node{
					ID: fmt.Sprint("n", i), Status: api.NodeStatus{State: api.NodeStatus_READY},
					Description: &api.NodeDescription{Resources: &api.Resources{NanoCPUs: int64(i % 4)}},
				})
				if i%3 == 0 {
					h.see(&api.Task{ServiceID: "s1", Status: api.TaskStatus{State: api.TaskState_REJECTED}})
				}
				*all = append(*all, h)
			}
		}
		fast := ranking{all: ranked}
		for step := range 40 {
			task := &api.Task{ServiceID: fmt.Sprint("s", step/8%3)}
			task.Spec.Placement = &api.Placement{MaxReplicas: uint64(step / 8 % 3)} //nolint:gosec // small
			if r.IntN(8) == 0 {
				task.Spec.Resources = &api.ResourceRequirements{Reservations: &api.Resources{NanoCPUs: 1}}
			}
			if r.IntN(8) == 0 {
				task.Endpoint = &api.Endpoint{Ports: []*api.PortConfig{{PublishedPort: 80, PublishMode: api.PortConfig_HOST}}}
			}
			if r.IntN(8) == 0 {
				task.NodeID = "n0"
			}
			want, wantWhy := choose(plain, task, time.Time{})
			got, why := fast.choose(task)
			if (got == nil) != (want == nil) || why != wantWhy || got != nil && got.node.ID != want.node.ID {
				t.Fatalf("seed %d, step %d: got %v, %q, want %v, %q", seed, step, got, why, want, wantWhy)
			}
			if got != nil {
				got.add(task)
				want.add(task)
			}
		}
	}
}
