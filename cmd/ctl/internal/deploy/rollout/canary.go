package rollout

import (
	"strings"
	"time"

	"holdfast/internal/orchestration/progress"
)

// reachesCanaryStage returns when a release has come as far as it can without a promotion: some updates are held after their canaries, and
// the other services run as they should and have stayed up. It returns zero unless that is only a matter of time.
func (w *waiter) reachesCanaryStage() (at time.Time) {
	if now, _ := w.release.neighbours(); w.release.failed != nil || now.GetFailure() != "" {
		return time.Time{}
	}
	held := false
	for _, s := range w.services {
		stable := s.moved
		switch {
		case s.now == nil: // it was removed, and only its tasks are left
		case s.awaitsPromotion():
			held = true
		case s.now.Spec.Schedule != nil:
		case progress.IsUnfinished(s.now.UpdateStatus) || !s.count(w.nodes).Reached():
			return time.Time{}
		default: // tasks that keep exiting are as wanted between two exits
			stable = s.moved.Add(progress.Stay(s.now, s.count(w.nodes)))
		}
		if stable.After(at) {
			at = stable
		}
	}
	if !held {
		return time.Time{}
	}
	return at
}

// noteCanaries prints the next step for the updates that are held after their canaries.
func (w *waiter) noteCanaries() {
	var names []string
	for _, s := range w.sorted() {
		if !s.awaitsPromotion() || s.scaled || w.env.Quiet() {
			continue
		}
		names = append(names, s.name)
		if w.release == nil {
			w.env.Notef("%s: %s", s.name, s.now.UpdateStatus.Message)
		}
	}
	if w.release != nil && len(names) > 0 {
		w.env.Notef("release %d stays pending: the updates of these services are held at the canary stage: %s",
			w.release.number, strings.Join(names, ", "))
		w.env.Notef("to continue: ctl stack promote %s; to abort: ctl stack rollback %[1]s", w.release.stack)
	}
}
