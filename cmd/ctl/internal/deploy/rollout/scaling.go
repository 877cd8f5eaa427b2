package rollout

import (
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/orchestration/verdict"
)

// scaling is a change of the number of replicas. It answers only for the slots that it adds or removes. The others may belong to an
// update, or may keep failing.
type scaling struct {
	revision uint64          // 0 for the start of a stopped service
	kept     map[uint64]bool // the numbers of the slots from before it
}

// newScaling returns the scaling that has made the present version of a service. If that has started the service, all slots are new.
func newScaling(s *api.Service) *scaling {
	c := &scaling{revision: s.Meta.SpecVersion.Index, kept: map[uint64]bool{}}
	if s.StartedAt != nil && s.StartedAt.Compare(s.Meta.SpecAt) >= 0 {
		c.revision = 0
	}
	return c
}

// note reports whether the change of a task concerns a scaling. Without a scaling, every change is of concern.
func (c *scaling) note(t *api.Task) bool {
	if c == nil {
		return true
	}

	// A slot that an earlier scaling has vacated keeps its ended tasks, and they no longer change.
	_, isKnown := c.kept[t.Slot]
	switch wasInUse := task.Current(t) || t.Meta.Version.Index >= c.revision; {
	case t.Meta.CreatedVersion.Index >= c.revision:
	case t.DesiredState == api.TaskState_REMOVE:
		c.kept[t.Slot] = false
	case wasInUse && !isKnown:
		c.kept[t.Slot] = true
	}
	return !c.kept[t.Slot]
}

// awaited returns the tasks that the command answers for.
func (s *service) awaited() []*api.Task {
	return slices.DeleteFunc(s.sorted(), func(t *api.Task) bool { return s.scaling != nil && s.scaling.kept[t.Slot] })
}

// awaitScaling is judge for a scaling.
func (s *service) awaitScaling(now time.Time, nodes map[string]*api.Node, timeout time.Duration) time.Time {
	tasks, all := s.awaited(), s.count(nodes)
	added := progress.OfScaling(s.now, tasks, nodes)

	// The added slots may have an earlier spec, of which nothing else notices the crashes.
	if slices.ContainsFunc(tasks, func(t *api.Task) bool { return !task.Running(t) && verdict.InCrashLoop(t, now) }) {
		s.fail(nodes, "its tasks keep exiting")
		return now
	}
	if all.Good+all.Others != all.Wanted || added.Others > 0 {
		return s.judgeDelay(now, nodes, timeout)
	}

	// An update that is under way monitors the other slots, and keeps changing them all. No verdict covers the added tasks alone.
	isUpdating := progress.IsUnfinished(s.now.UpdateStatus) && !progress.IsPaused(s.now.UpdateStatus)
	hasOthers := len(tasks) < len(s.tasks)
	end := s.moved.Add(progress.Stay(s.now, all) + progress.LongestFailedRun(s.now, tasks, s.hasChangedSince))
	if (!isUpdating || !hasOthers) && now.Before(end) {
		return end
	}

	s.end(nil)
	return now
}
