package rollout

import (
	"strings"

	"holdfast/internal/progress"
)

// isAtCanaryStage reports whether a release has come as far as it can without a promotion: some updates are held after their canaries,
// and the other services run as they should.
func (w *waiter) isAtCanaryStage() bool {
	if now, _ := w.release.neighbours(); w.release.failed != nil || now.GetFailure() != "" {
		return false
	}
	held := false
	for _, s := range w.services {
		switch {
		case s.now == nil: // it was removed, and only its tasks are left
		case s.awaitsPromotion():
			held = true
		case s.now.Spec.Schedule != nil:
		case progress.IsUnfinished(s.now.UpdateStatus) || !s.count(w.nodes).Reached():
			return false
		}
	}
	return held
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
