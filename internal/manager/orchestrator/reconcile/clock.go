package reconcile

import (
	"cmp"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

const (
	// defaultGrace is how long engines wait before they kill a container, unless its spec says otherwise.
	defaultGrace = 10 * time.Second
	// reportMargin is how long an engine may take to hear of a change, act on it and report that.
	reportMargin = time.Minute
	// stableAfter is how long a task must run for its slot's earlier crashes to be forgotten.
	stableAfter = time.Minute
)

// clock is the time of a pass. It answers how long tasks and nodes have been in their states.
type clock struct {
	now         time.Time
	leaderSince time.Time // before it, there may have been no leader to hear the engines
	distrusted  bool      // now may be wrong

	confirmed func(nodeID string) time.Time // see Input.Confirmed
}

// passed reports whether a time has come.
func (c clock) passed(at time.Time) bool { return !c.now.Before(at) }

func (c clock) timestamp() *types.Timestamp { return store.Timestamp(c.now) }

// outlasted reports whether a running task is known to have been running for some time.
func (c clock) outlasted(t *draft, d time.Duration) bool {
	return c.passed(store.Time(t.RunningAt).Add(d)) && !c.awaitsNews(t)
}

// wasUnheard reports whether there was a time since a task's start in which its end could not have been reported.
func (c clock) wasUnheard(t *draft) bool {
	return t.node != nil && t.RunningAt != nil && store.Time(t.RunningAt).Before(c.heardSince(t.node))
}

// awaitsNews reports whether a task may have ended in such a time, and its engine has not caught up with its reports yet.
func (c clock) awaitsNews(t *draft) bool {
	return t.runs() && c.wasUnheard(t) && !c.isConfirmed(t, c.heardSince(t.node))
}

// isConfirmed reports whether the stored state of a task is known to have been true at a time.
func (c clock) isConfirmed(t *draft, at time.Time) bool {
	return c.confirmed == nil || !c.confirmed(t.NodeID).Before(at)
}

// uptime returns for how long a task is known to have run.
func (c clock) uptime(t *draft) time.Duration {
	switch {
	case task.Ended(t.Task):
		return t.ranFor()
	case !task.Running(t.Task):
		return 0
	case isDown(t.node): // it may have ended at any time since its node fell silent
		return store.Time(t.node.Status.Since).Sub(store.Time(t.RunningAt))
	}
	return c.now.Sub(store.Time(t.RunningAt))
}

// wasStable reports whether a task has run for so long that its slot is not in a crash loop.
func (c clock) wasStable(t *draft) bool { return c.uptime(t) >= stableAfter }

// downFor reports whether a node has been down for some time.
func (c clock) downFor(n *api.Node, d time.Duration) bool {
	// What follows a day without a node cannot be undone, so a clock that has jumped must not cause it.
	if d >= OrphanDelay && c.distrusted {
		return false
	}
	return isDown(n) && c.passed(store.Time(n.Status.Since).Add(d))
}

// heardSince returns since when an engine could get assignments and send reports without a break.
func (c clock) heardSince(n *api.Node) time.Time {
	return latest(store.Time(n.Status.Since), c.leaderSince)
}

// killedBy returns when an engine has killed a task that was told to stop. If there is no report by then, the engine hangs, and must not
// keep the slot idle for ever.
func (c clock) killedBy(t *draft) time.Time {
	grace := defaultGrace
	if d := t.Spec.GetContainer().GetStopGracePeriod(); d != nil {
		grace = duration(d)
	}
	requested := store.Time(cmp.Or(t.SlotState.StopRequestedAt, t.Meta.UpdatedAt)) // an adopted task has no such time
	// The grace period begins only when the engine hears of the request.
	heard := latest(requested, c.heardSince(t.node))
	return heard.Add(grace).Add(reportMargin)
}

// startDeadline returns when a task that is being prepared must be ready, if its service has a limit for that.
func (c clock) startDeadline(t *draft, spec *serviceSpec) (deadline time.Time, applies bool) {
	limit := duration(spec.StartDeadline)
	preparing := task.Assigned(t.Task) && t.Status.State <= api.TaskState_PREPARING && t.node != nil
	if limit == 0 || !preparing {
		return deadline, false
	}
	assigned := store.Time(cmp.Or(t.AssignedAt, t.Meta.UpdatedAt)) // an adopted task has no such time
	// After an election or an outage of the node, its report may still be on the way.
	reportedBy := c.heardSince(t.node).Add(min(limit, reportMargin))
	return latest(assigned.Add(limit), reportedBy), true
}

func latest(first time.Time, others ...time.Time) time.Time {
	for _, t := range others {
		if t.After(first) {
			first = t
		}
	}
	return first
}

// duration returns 0 for nil. The rules refuse other values that are not valid.
func duration(d *types.Duration) time.Duration {
	return time.Duration(d.GetSeconds())*time.Second + time.Duration(d.GetNanos())
}
