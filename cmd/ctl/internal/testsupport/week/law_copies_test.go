package week

import (
	"context"
	"fmt"
	"sync"
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
)

// chooseCopies starts a second operator, who answers when a service's only slot asks which of several copies of a volume it should use.
// A service that has only ever had one of them gets no answer, since it must not ask.
func (s *story) chooseCopies() {
	ctx, cancel := context.WithCancel(s.t.Context())
	var operator sync.WaitGroup
	s.t.Cleanup(func() {
		cancel()
		operator.Wait()
	})

	operator.Go(func() {
		for tick := time.Tick(2 * time.Second); ; {
			select {
			case <-ctx.Done():
				return
			case <-tick:
			}

			pending := &api.ListTasksRequest_Filters{DesiredStates: []api.TaskState{api.TaskState_READY, api.TaskState_RUNNING}}
			for t, err := range s.client.Tasks(ctx, pending) {
				if err == nil && task.Unplaced(t) { // an election may end the list, and there is a next round
					s.chooseCopy(t)
				}
			}
		}
	})
}

func (s *story) chooseCopy(t *api.Task) {
	node, volume := find(t.Status.Err, `the nodes (\w+),`), find(t.Status.Err, `each have a copy of the volume (\w+)`)
	if volume == "" {
		return
	}

	service, had := t.ServiceAnnotations.Name, map[string]bool{}
	s.Locked(func() {
		for _, c := range s.containers {
			for _, m := range c.Mounts {
				if c.Service == service && m.Source == volume {
					had[c.Node] = true
				}
			}
		}
	})
	if len(had) != 1 {
		s.tell(fmt.Sprintf("service home --accept --yes -d --node %s %s", node, service), "")
	}
}
