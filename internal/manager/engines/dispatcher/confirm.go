package dispatcher

import (
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/verdict"
)

// A new task counts as stable only if its engine is still heard at the end of the monitor period. The next regular heartbeat may be
// seconds away then, so the engine is asked for one at that time.

// confirmationGap is the least time between two such heartbeats.
const confirmationGap = 250 * time.Millisecond

// maxConfirmations bounds the memory of a session. Further tasks are confirmed by the regular heartbeats.
const maxConfirmations = 256

// confirmations are the times at which an engine should send a heartbeat, in order.
type confirmations []time.Time

// add asks for the heartbeat for a task that has just started. Its service may be nil.
func (c *confirmations) add(s *api.Service, now time.Time) {
	if s.GetVerdict() == nil || s.Verdict.Converged || len(*c) >= maxConfirmations {
		return
	}

	// When a large service is created, these heartbeats would be one more call for each task, to save seconds at the end.
	if progress.WantedSlots(s) > many && s.UpdateStatus == nil {
		return
	}

	at := now.Add(progress.Monitor(s) - verdict.ConfirmationLead + 2*confirmationGap).Truncate(confirmationGap)
	if i, found := slices.BinarySearchFunc(*c, at, time.Time.Compare); !found {
		*c = slices.Insert(*c, i, at)
	}
}

// beat notes a heartbeat. It returns the time until the next one, and whether the leader waits for this one.
func (c *confirmations) beat(now time.Time, period time.Duration) (next time.Duration, isAwaited bool) {
	for len(*c) > 0 && !(*c)[0].After(now) {
		*c, isAwaited = (*c)[1:], true
	}

	if len(*c) == 0 {
		return period, isAwaited
	}
	return min(period, max((*c)[0].Sub(now), confirmationGap)), isAwaited
}
