package reconcile

import (
	"slices"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
)

// slotTable holds the slots of a service. It is the result of the classifier.
type slotTable struct {
	all []*slot // including the vacant ones that still have history
	// namesakes are the tasks of removed services with this name that may still run, by the NodeID of the slots that wait
	// for them. The slots of a replicated service wait for all of them, under "", since their numbers may have changed.
	namesakes map[string][]*draft
}

// occupied returns the slots that have a current task.
func (table *slotTable) occupied() []*slot {
	return slices.DeleteFunc(slices.Clone(table.all), func(s *slot) bool { return s.current == nil })
}

// runsEarlierSpec reports whether an outdated task still runs.
func (table *slotTable) runsEarlierSpec() bool {
	return slices.ContainsFunc(table.all, func(s *slot) bool {
		return slices.ContainsFunc(s.tasks, func(t *draft) bool { return t.outdated && t.runs() })
	})
}

// index returns the slots by their numbers or nodes.
func (table *slotTable) index() map[task.Slot]*slot {
	known := make(map[task.Slot]*slot, len(table.all))
	for _, s := range table.all {
		known[s.Slot] = s
	}
	return known
}

// slot is where one task of a service runs at a time.
type slot struct {
	task.Slot
	tasks []*draft // the newest first
	// current is the task that stands for the slot, or nil if the slot is vacant. Older tasks that are still wanted are incumbents: they
	// run on until the current one takes over.
	current *draft
	// frozen means that the slot is a global service's on a node that is paused or down. It keeps its task, and gets no other.
	frozen bool
	// outgoing means that the slot is a global service's on a node that only the earlier spec allows. It stays until the promotion.
	outgoing bool
}

// needsUpdate reports whether an occupied slot has an outdated task, and can get another.
func (s *slot) needsUpdate() bool { return s.current.outdated && !s.frozen }

// incumbent returns the oldest task that runs on until the current one takes over, or nil.
func (s *slot) incumbent() *draft {
	for _, t := range slices.Backward(s.tasks) {
		if t != s.current && task.Live(t.Task) {
			return t
		}
	}
	return nil
}

// serving returns the task that does the slot's work, as far as the managers know, or nil.
func (s *slot) serving() *draft {
	for _, t := range s.tasks {
		if task.Wanted(t.Task) && t.runs() {
			return t
		}
	}
	return nil
}

// rejects reports whether a task with a spec was rejected in the slot, and none has run.
func (s *slot) rejects(spec *api.TaskSpec) bool {
	wasRejected := func(t *draft) bool { return t.wasRejectedWith(spec) }
	hasRun := func(t *draft) bool { return t.hasRun() && servicespec.SameWork(&t.Spec, spec) }
	return slices.ContainsFunc(s.tasks, wasRejected) && !slices.ContainsFunc(s.tasks, hasRun)
}

// stopAllBut tells all other tasks of the slot to stop.
func (s *slot) stopAllBut(kept *draft, why string, c clock) {
	for _, t := range s.tasks {
		if t != kept {
			t.stop(why, c)
		}
	}
}

// vacate removes all tasks of the slot, with its history.
func (s *slot) vacate(c clock) {
	for _, t := range s.tasks {
		t.remove(c)
	}
	s.current = nil
}

// scaleAway vacates the slot, but keeps the tasks that have ended. An engine deletes the anonymous volumes of a task that is removed, and
// those may have the only copy of some data.
func (s *slot) scaleAway(c clock) {
	for _, t := range s.tasks {
		if task.Ended(t.Task) {
			t.stop("", c)
		} else if task.Wanted(t.Task) {
			t.remove(c)
		}
	}
	s.current = nil
}

func currentTasks(slots []*slot) []*draft {
	tasks := make([]*draft, len(slots))
	for i, s := range slots {
		tasks[i] = s.current
	}
	return tasks
}

// hungPredecessor returns the task whose place the current one is to take, if its engine should have killed it by now. Otherwise it is nil.
func (s *slot) hungPredecessor(c clock) *draft {
	for _, t := range s.tasks {
		isStopping := t.mayRun() && !task.Wanted(t.Task) && !isDown(t.node)
		if s.current.replaces(t) && isStopping && c.passed(c.killedBy(t)) {
			return t
		}
	}
	return nil
}

// linkOriginal sets draft.original for the current task.
func (s *slot) linkOriginal() {
	if s.current == nil || !s.current.outdated {
		return
	}
	if t := s.incumbent(); t != nil && t.outdated && servicespec.SameWork(&t.Spec, &s.current.Spec) {
		s.current.original = t
	}
}
