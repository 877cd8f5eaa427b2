package clusterstate

import (
	"fmt"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api/holdfast"
)

// ClockProblemOf is ClockProblem for a member of the cluster. What an unreachable one has reported last is no longer news.
func ClockProblemOf(m *holdfast.Member) string {
	if !m.Reachable {
		return ""
	}
	return ClockProblem(m.Upkeep.GetClock())
}

// ClockProblem says why a manager does not trust its clock, or returns "" if it does. c may be nil.
func ClockProblem(c *holdfast.ClockState) string {
	if !c.GetDistrusted() {
		return ""
	}
	const meanwhile = "it does not discard history, orphan tasks or run scheduled jobs"
	if difference := seconds(c.Difference); difference != 0 {
		return fmt.Sprintf("its clock is %v %s the other managers', so it will not be the leader; correct the clock",
			difference.Abs(), direction(difference, "ahead of", "behind"))
	}
	step := seconds(c.Step)
	return fmt.Sprintf("its clock has jumped %s by %v; until the clock has been steady for 10 minutes, %s",
		direction(step, "ahead", "back"), step.Abs(), meanwhile)
}

// seconds rounds a duration, which may be nil.
func seconds(d *types.Duration) time.Duration {
	value, _ := types.DurationFromProto(d) // it is 0 for nil
	return value.Round(time.Second)
}

func direction(d time.Duration, ahead, back string) string {
	if d > 0 {
		return ahead
	}
	return back
}
