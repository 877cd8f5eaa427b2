package task

import (
	"cmp"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/model/orchestration/taskreason"
)

// StoppedServing reports whether a server has exited with 0, so that its restart condition leaves its slot without a task. Servers exit
// like that after they have printed their usage, when they detach from the terminal, and when a failed health check stops them. For all
// other tasks that are not restarted, exit code 0 means that their work is done.
func StoppedServing(t *api.Task) bool {
	isRestarted := t.Spec.Restart == nil || t.Spec.Restart.Condition == api.RestartPolicy_ANY
	if !Complete(t) || t.JobIteration != nil || isRestarted {
		return false
	}
	publishesPorts := len(t.Endpoint.GetPorts()) > 0 && !RunsOnce(t)
	return publishesPorts || NeverHealthy(t) || ExitedTooSoon(t)
}

// NeverHealthy reports whether a task has exited with 0 because its health check has failed.
func NeverHealthy(t *api.Task) bool { return t.Status.Reason.GetCode() == taskreason.NeverHealthy }

// ExitedTooSoon reports whether a task has exited with 0 within the monitor period, although it replaces one that had stayed up.
func ExitedTooSoon(t *api.Task) bool {
	least := t.SlotState.GetMustStayUp()
	return least != nil && Complete(t) && RanFor(t) <= duration(least)
}

// longRestartDelay is the restart delay from which a service that exits with 0 is taken to run periodically.
const longRestartDelay = 30 * time.Second

// HasLongRestartDelay reports whether a task's restart delay suggests periodic work. Swarm's users run such work that way.
func HasLongRestartDelay(t *api.Task) bool {
	return duration(t.Spec.Restart.GetDelay()) >= longRestartDelay
}

// Rests reports whether a task waits for the next run of periodic work. Its predecessor has exited with 0, and had the same spec, because
// a new spec resets the attempts.
func Rests(t *api.Task) bool {
	followsSuccess := t.SlotState.GetAttempts() > 0 && t.SlotState.Crashes == 0
	return Held(t) && followsSuccess && HasLongRestartDelay(t)
}

// HasCrashed reports whether a task has failed, or replaces one that has.
func HasCrashed(t *api.Task) bool { return Failed(t) || t.SlotState.GetCrashes() > 0 }

// RanFor returns for how long a task that has ended was running.
func RanFor(t *api.Task) time.Duration {
	if t.RunningAt == nil {
		return 0
	}
	// Other controllers do not record the end. Their tasks hardly change afterwards.
	from, to := t.RunningAt, cmp.Or(t.EndedAt, t.Meta.UpdatedAt)
	return time.Unix(to.GetSeconds(), int64(to.GetNanos())).Sub(time.Unix(from.Seconds, int64(from.Nanos)))
}

// UnhealthyAfter returns the least time after which an engine stops a container that never passes the health check of a spec. ok is false
// if the spec has no such check. The managers do not know whether an image has one.
func UnhealthyAfter(spec *api.TaskSpec) (least time.Duration, ok bool) {
	const defaultInterval, defaultRetries = 30 * time.Second, 3
	check := spec.GetContainer().GetHealthcheck()
	if len(check.GetTest()) == 0 || check.Test[0] == "NONE" {
		return 0, false
	}
	interval, retries := cmp.Or(duration(check.Interval), defaultInterval), time.Duration(cmp.Or(check.Retries, defaultRetries))
	// Failures count only after the start period. The first check that counts can come right at its end.
	firstFailure := cmp.Or(duration(check.StartPeriod), interval)
	return firstFailure + (retries-1)*interval, true
}

func duration(d *types.Duration) time.Duration {
	return time.Duration(d.GetSeconds())*time.Second + time.Duration(d.GetNanos())
}
