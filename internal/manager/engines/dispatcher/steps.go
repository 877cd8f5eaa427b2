package dispatcher

import (
	"sync"
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// An engine reports several steps on a task's way to RUNNING, and each is a write on all managers. When many tasks start, a step waits
// for the next state to replace it, unless a decision depends on it.
const (
	stepDelay      = 5 * time.Second // the longest wait
	stepsPerSecond = 50              // that need not wait, after a first burst
)

// isMereStep reports whether a new state is an intermediate one on which no decision depends. s may be nil.
func isMereStep(tx store.ReadTx, s *api.Service, t *api.Task, status *api.TaskStatus) bool {
	// A task that is held is started when it is prepared.
	isOnItsWay := status.State < api.TaskState_RUNNING && status.Err == "" && t.DesiredState == api.TaskState_RUNNING
	if s == nil || !isOnItsWay {
		return false
	}

	wasHeld := t.SlotState.GetNextStart().Compare(t.AssignedAt) > 0
	awaitsRelease := wasHeld && status.State == api.TaskState_READY // see isBeingPrepared
	if awaitsRelease || progress.IsUnfinished(s.UpdateStatus) || mayMissDeadline(s, t) || len(t.Volumes) > 0 {
		return false
	}
	return status.State != api.TaskState_STARTING || !isStartAwaited(tx, s, t)
}

// mayMissDeadline reports whether a late report could count as a late start. An older service may have a default deadline, which is long.
func mayMissDeadline(s *api.Service, t *api.Task) bool {
	const young = 10 * time.Minute
	return s.Spec.StartDeadline != nil || time.Since(store.Time(t.Meta.CreatedAt)) > young
}

// isStartAwaited reports whether the managers must know that an engine has begun to start a container.
func isStartAwaited(tx store.ReadTx, s *api.Service, t *api.Task) bool {
	_, hasCheck := task.UnhealthyAfter(&t.Spec) // see noteFailedHealthCheck

	// If the engine restarts now, only this state shows that the task has not failed by itself: see findRestart.
	policy := t.Spec.Restart
	mayNotReturn := policy != nil && (policy.Condition != api.RestartPolicy_ANY || policy.MaxAttempts > 0)
	if hasCheck || mayNotReturn || t.JobIteration != nil {
		return true
	}

	dependents, err := store.Services.CountBy(tx, store.ByDependency(s.Spec.Annotations.Name))
	return err != nil || dependents > 0
}

// recentServices saves decoding a service for each report about its tasks. The zero value is ready to use.
type recentServices struct {
	mu   sync.Mutex
	byID map[string]*api.Service
}

// get returns a service, which the caller must not change, or nil.
func (r *recentServices) get(tx store.ReadTx, id string) *api.Service {
	const most = 128

	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.byID[id]; s != nil && s.Meta.Version.Index == store.Services.Version(tx, id) {
		return s
	}

	if r.byID == nil || len(r.byID) == most {
		r.byID = map[string]*api.Service{}
	}
	r.byID[id] = store.Services.Get(tx, id)
	return r.byID[id]
}
