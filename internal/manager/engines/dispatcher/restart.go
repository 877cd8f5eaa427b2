package dispatcher

import (
	"cmp"
	"strconv"
	"strings"
	"sync"
	"time"

	"holdfast/api"
	"holdfast/internal/model/id"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// An engine does not say that a task has ended because the engine did. Such a task must run again whatever its restart policy is, so it
// is recorded as ORPHANED. This is what engines report:
//
//   - After a clean stop: RUNNING again, then FAILED because the container is missing. A prepared task fails so when it is told to start.
//   - After a kill or a power failure: perhaps RUNNING again, then the exit code of the container, which the engine stops when it starts.
//   - If the machine stops the containers before the engine: their exit codes, just before the session ends.
const (
	// recoveryTime is how long a restarted engine may take from its first report of a task to noticing that the task has ended.
	recoveryTime = 30 * time.Second
	// restartMemory is how long after the first session of an engine its later sessions may still bring such reports.
	restartMemory = 10 * time.Minute
	// shutdownTime is how long a session must outlast a task that was stopped, for the end to count as the task's own.
	shutdownTime = 2 * time.Second
)

// The exit codes of a process that was ended by SIGKILL or SIGTERM.
const exitKilled, exitTerminated = 137, 143

// restart is what a session knows of the last start of its engine.
type restart struct {
	at   time.Time // of the engine's first session
	keys string    // see keysMark

	mu       sync.Mutex
	suspects map[string]time.Time // tasks that ran before it, with the time of their first report in this session
}

// findRestart returns what a new session must know. previous is the ID of the engine's last session, which it forgets when it stops.
func findRestart(tx store.ReadTx, node, previous string) (*restart, error) {
	r := &restart{at: time.Now(), suspects: map[string]time.Time{}}
	if previous != "" {
		r.at = restartIn(previous)
		if time.Since(r.at) > restartMemory {
			return r, nil
		}
	}
	tasks, err := store.Tasks.Find(tx, store.ByNodeID(node))
	if err != nil {
		return nil, err
	}
	for t := range tasks {
		started := t.Status.State == api.TaskState_STARTING || task.Running(t)
		if started && (previous == "" || store.Time(cmp.Or(t.RunningAt, t.Meta.CreatedAt)).Before(r.at)) {
			r.suspects[t.ID] = time.Time{}
		}
	}
	return r, nil
}

// newSessionID returns an ID that has the time of the restart, if tasks from before it are left. The engine sends the ID along when it
// begins its next session, which may be at another manager.
func (r *restart) newSessionID() string {
	if len(r.suspects) == 0 {
		return id.New() + r.keys
	}
	return id.New() + r.keys + "-" + strconv.FormatInt(r.at.UnixNano(), 10)
}

// restartIn returns the time in a session ID, or the zero time.
func restartIn(sessionID string) time.Time {
	_, text, _ := strings.Cut(sessionID, "-")
	nanos, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return time.Time{}
	}
	return time.Unix(0, nanos)
}

// recovering notes a report of a task, and reports whether the engine may still be finding out what became of the task.
func (r *restart) recovering(taskID string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	first, suspect := r.suspects[taskID]
	if suspect && first.IsZero() {
		first = time.Now()
		r.suspects[taskID] = first
	}
	return suspect && time.Since(first) < recoveryTime
}

// blame returns the status to record for a report: ORPHANED if the task has ended with its engine.
func (r *restart) blame(t *api.Task, reported *api.TaskStatus) *api.TaskStatus {
	recovering, failed := r.recovering(t.ID), reported.State == api.TaskState_FAILED
	missing := failed && strings.HasPrefix(reported.Err, "No such container") // engines have no code for it
	// Servers exit with 0 when they are stopped. A job says so that its work is done, and that must not be done twice.
	stopped := reported.State == api.TaskState_COMPLETE && t.JobIteration == nil
	if orphaned := missing || recovering && (failed || stopped); !orphaned {
		return reported
	}
	// A failure has the message of the step that failed. An engine that has restarted repeats that step, so the container may have run.
	neverStarted := !recovering && reported.Message == "starting" && t.Status.State < api.TaskState_RUNNING
	blamed := reported.Copy()
	blamed.State, blamed.Message = api.TaskState_ORPHANED, "ended with its engine"
	if neverStarted {
		blamed.Message = task.PrunedMessage
	}
	return blamed
}

// mayBeShutdown reports whether a task of a service has ended as it would when its machine shuts down, and its restart policy might not
// bring it back. Exit 0 with the condition none does not count: that is how tasks end that are meant to run once.
func mayBeShutdown(t *api.Task, reported *api.TaskStatus) bool {
	policy := t.Spec.Restart
	if policy == nil || t.JobIteration != nil || !task.Live(t) {
		return false
	}
	if reported.State == api.TaskState_COMPLETE {
		return policy.Condition == api.RestartPolicy_ON_FAILURE
	}
	code := reported.GetContainer().GetExitCode()
	signalled := reported.State == api.TaskState_FAILED && (code == exitKilled || code == exitTerminated)
	return signalled && (policy.Condition == api.RestartPolicy_NONE || policy.MaxAttempts > 0)
}

// isMonitored reports whether a rollout is waiting to see if a task stays up. It would take a report that is held back for good news.
func isMonitored(s *api.Service, t *api.Task) bool {
	status := s.GetUpdateStatus()
	hasResult := t.SlotState.GetVerdict() != nil && t.SlotState.Verdict.Update.Equal(status.GetStartedAt())
	return progress.IsUnfinished(status) && !progress.IsPaused(status) && !hasResult && task.UpToDate(s, t)
}
