package rollout

import (
	"fmt"
	"slices"

	"holdfast/api"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
)

// This file has the sentences with which a good wait ends. The last lines of the progress look the same if the wait has been interrupted.

// noteRelease says that the release has succeeded, if it has.
func (w *waiter) noteRelease() {
	if r, _ := w.release.neighbours(); r.GetSucceededAt() != nil && !w.env.Quiet() {
		w.env.Notef("Release %d of stack %s has succeeded.", r.Number, w.release.stack)
	}
}

// noteServices says which services run as they should.
func (w *waiter) noteServices() {
	for _, s := range w.sorted() {
		if text := s.success(w.nodes); text != "" && !w.env.Quiet() {
			w.env.Notef("%s", text)
		}
	}
}

// success returns the sentence for a service whose wait has ended well. It returns "" if something is still to happen, because the
// progress then ends with the next step or the next run. The progress of a stop needs no sentence either.
func (s *service) success(nodes map[string]*api.Node) string {
	if !s.over || s.stops || s.err != nil || s.now == nil || s.isScheduled() || (s.awaitsPromotion() && s.scaling == nil) {
		return ""
	}

	isStopping := func(t *api.Task) bool { return !task.Wanted(t) && task.Running(t) }
	r := progress.ReplicasOf(s.now, slices.Values(slices.DeleteFunc(s.sorted(), isStopping)), nodes)

	hasCompleted := servicespec.LastJobRun(s.now).GetOutcome() == api.JobRun_COMPLETE
	if !servicespec.JobWaits(s.now) { // the managers may not have recorded the end of the run yet
		hasCompleted = s.count(nodes).Wanted > 0
	}

	switch isJob := servicespec.IsJob(&s.now.Spec); {
	case s.isOverwritten():
		return fmt.Sprintf("The update of service %s has succeeded, and another one has followed it.", s.name)
	case isJob && hasCompleted:
		return fmt.Sprintf("Job %s has completed its run.", s.name)
	case isJob:
		return ""
	case r.Desired == 0:
		return fmt.Sprintf("Service %s has no tasks to run.", s.name)
	case s.scaling != nil && s.scaling.revision == 0:
		return fmt.Sprintf("Service %s has started: %d of %d tasks are running.", s.name, r.Running, r.Desired)
	case s.scaling != nil: // the tasks that were there before may be failing
		return fmt.Sprintf("Service %s is scaled: %d of %d tasks are running.", s.name, r.Running, r.Desired)
	case r.Running == 0:
		return fmt.Sprintf("The tasks of service %s have exited with code 0.", s.name)
	}
	return fmt.Sprintf("Service %s is stable: %d of %d tasks are running.", s.name, r.Running, r.Desired)
}
