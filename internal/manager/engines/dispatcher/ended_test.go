package dispatcher

import (
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

func TestLateReportDoesNotHideAnEarlyExit(t *testing.T) {
	const s, complete = time.Second, api.TaskState_COMPLETE
	for name, c := range map[string]struct {
		state api.TaskState
		// The times count from the start of the task, which must stay up for five seconds.
		lastRunning, ended, reported, want time.Duration
	}{
		"an early exit in an outage":   {complete, 0, 2 * s, 20 * s, 2 * s},
		"a timely report":              {complete, 0, 2 * s, 3 * s, 3 * s},
		"work that ends in an outage":  {complete, 0, 9 * s, 20 * s, 20 * s},
		"RUNNING was reported again":   {complete, 8 * s, 9 * s, 20 * s, 20 * s},
		"the engine's clock went back": {complete, 0, -60 * s, 20 * s, 20 * s},
		"a crash":                      {api.TaskState_FAILED, 0, 2 * s, 20 * s, 20 * s},
	} {
		t.Run(name, func(t *testing.T) {
			began, beganOnEngine := time.Unix(1e9, 0), time.Unix(2e9, 0)
			old := &api.Task{
				Meta: api.Meta{UpdatedAt: store.Timestamp(began.Add(c.lastRunning))}, RunningAt: store.Timestamp(began),
				SlotState: &api.SlotState{MustStayUp: types.DurationProto(5 * s)},
				Status:    api.TaskStatus{State: api.TaskState_RUNNING, Timestamp: store.Timestamp(beganOnEngine.Add(c.lastRunning))},
			}
			ended := old.Copy()
			ended.Status = api.TaskStatus{State: c.state, Timestamp: store.Timestamp(beganOnEngine.Add(c.ended))}

			noteEnd(old, ended, began.Add(c.reported))

			if got := task.RanFor(ended); got != c.want {
				t.Errorf("it ran for %v, want %v", got, c.want)
			}
		})
	}
}
