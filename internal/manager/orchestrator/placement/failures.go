package placement

import (
	"cmp"
	"maps"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

const (
	// failureWindow is how long a failure speaks against a node. It is short, since tasks fail for many reasons, and would otherwise gather
	// on the nodes that are left.
	failureWindow = 5 * time.Minute
	// tooMany is the number of failures from which a node is avoided. A task that could not start counts as that many: the next one will
	// hardly do better there.
	tooMany = 3
)

// failures has the recent failures of each version of a service on each node, by the ID of the task. They stay when the task history is
// pruned.
type failures map[site]map[string]failure

type site struct {
	version
	node string
}

type failure struct {
	at     time.Time
	weight int
}

// counts reports whether a failure is recent. A time far in the future comes from a wrong clock, and could otherwise count for years.
func (f failure) counts(now time.Time) bool {
	return f.weight > 0 && now.Sub(f.at).Abs() < failureWindow
}

// suspect reports whether a task may speak against its node.
func suspect(t *api.Task) bool {
	return task.Failed(t) || t.NodeID != "" && task.Assigned(t) && t.DesiredState == api.TaskState_SHUTDOWN && !hasRun(t)
}

func hasRun(t *api.Task) bool {
	return t.RunningAt != nil || task.Running(t) || task.Complete(t) || t.Status.State == api.TaskState_FAILED
}

// failureOf returns what a suspect task says against its node.
func failureOf(v *view, t *api.Task) failure {
	// An adopted task has neither time, so its last change stands for both.
	endedAt := cmp.Or(t.EndedAt, t.Meta.UpdatedAt, t.Meta.CreatedAt)
	ended, stopped := store.Time(endedAt), store.Time(cmp.Or(t.SlotState.GetStopRequestedAt(), endedAt))

	byItself := !stopped.Before(ended)
	switch {
	case byItself && t.Status.State == api.TaskState_REJECTED:
		return failure{ended, tooMany}
	case byItself && t.Status.State == api.TaskState_FAILED:
		return failure{ended, 1}
	case missedDeadline(v, t, stopped):
		return failure{stopped, tooMany}
	}
	return failure{}
}

// missedDeadline reports whether a task was stopped because its node took too long to start it. Updates and drains stop tasks early, too.
func missedDeadline(v *view, t *api.Task, stopped time.Time) bool {
	s := v.service(t.ServiceID)
	if s == nil || hasRun(t) {
		return false
	}
	deadline, err := types.DurationFromProto(s.Spec.StartDeadline)
	if err != nil || deadline == 0 { // it has none
		return false
	}
	since := store.Time(cmp.Or(t.AssignedAt, t.Meta.CreatedAt))
	if t.Status.State >= api.TaskState_READY { // it may have been prepared in time, and then held back
		if t.SlotState.GetWithdrawn() {
			return false
		}
		if released := store.Time(t.SlotState.GetNextStart()); released.After(since) {
			since = released
		}
	}
	return stopped.Sub(since) >= deadline
}

// see notes a task if it speaks against its node.
func (f failures) see(v *view, t *api.Task) {
	if !suspect(t) {
		return
	}
	at, found := site{versionOf(t), t.NodeID}, failureOf(v, t)
	if _, known := f[at][t.ID]; known || !found.counts(v.now) {
		return
	}
	if f[at] == nil {
		f[at] = map[string]failure{}
	}
	f[at][t.ID] = found
}

// avoid reports whether such tasks have failed on a node again and again, or could not start there.
func (f failures) avoid(h *host, d *demand, now time.Time) bool {
	sum := 0
	for _, one := range f[site{d.version, h.id}] {
		if !one.counts(now) {
			continue
		}
		sum += one.weight
		if sum >= tooMany {
			return true
		}
	}
	return false
}

// expire forgets the failures that no longer count.
func (f failures) expire(now time.Time) {
	for at, all := range f {
		maps.DeleteFunc(all, func(_ string, one failure) bool { return !one.counts(now) })
		if len(all) == 0 {
			delete(f, at)
		}
	}
}
