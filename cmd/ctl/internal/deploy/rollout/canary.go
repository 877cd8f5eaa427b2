package rollout

import (
	"strings"
	"time"

	"holdfast/internal/model/orchestration/progress"
)

// isAtCanaryStage reports whether a release has come as far as it can without a promotion: some updates are held after their canaries, and
// the other services have converged. If that is only a matter of time, it also returns when to look again.
func (w *waiter) isAtCanaryStage(now time.Time) (held bool, again time.Time) {
	if r, _ := w.release.neighbours(); r.GetFailure() != "" {
		return false, again
	}

	for _, s := range w.services {
		switch {
		case s.now == nil: // it was removed, and only its tasks are left
		case progress.IsStopped(s.now):
		case s.awaitsPromotion():
			if s.wasStopped() && now.Sub(s.moved) < idleFactor*w.env.Timeout() { // it gets its canaries when it is started again
				return false, again
			}
			held = true
		case s.now.Spec.Schedule != nil, progress.WantsNoTasks(s.now):
		default:
			if v, again := s.verdict(now, w.nodes); !v.Converged || progress.IsUnfinished(s.now.UpdateStatus) {
				return false, again
			}
		}
	}
	return held, again
}

// canaryStageError returns an error unless the canaries that are held are those of the release.
func (w *waiter) canaryStageError() error {
	if r := w.release; r.failed != nil {
		return r.error("has failed: "+r.failed.Failure, "its rollback waits for the canaries of a later update: ctl stack ps %s", r.stack)
	}

	for _, s := range w.sorted() {
		if s.now != nil && s.isOverwritten() && !progress.WasStable(s.now, s.asked.Meta.SpecVersion.Index) {
			return s.replacedError()
		}
	}
	return nil
}

// noteCanaries prints the next step for the updates that are held after their canaries.
func (w *waiter) noteCanaries() {
	var names []string
	for _, s := range w.sorted() {
		isAwaitedChange := s.scaling == nil && s.leaves == nil && !progress.IsStopped(s.now) // the others need no promotion
		if !s.awaitsPromotion() || !isAwaitedChange || w.env.Quiet() {
			continue
		}
		names = append(names, s.name)
		switch {
		case w.release == nil: // the message says whether a canary has failed
			w.env.Notef("%s: %s", s.name, s.now.UpdateStatus.Message)
		case progress.HadFailedCanary(s.now):
			w.env.Notef("warning: a canary of %s has failed; before you promote it, see: ctl service ps %[1]s", s.name)
		}
	}
	if w.release != nil && len(names) > 0 {
		w.env.Notef("release %d stays pending: the updates of these services are held at the canary stage: %s",
			w.release.number, strings.Join(names, ", "))
		w.env.Notef("to continue: ctl stack promote %s; to abort: ctl stack rollback %[1]s", w.release.stack)
	}
}
