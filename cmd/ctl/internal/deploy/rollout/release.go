package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/verdict"
)

// release is the release of a stack that is being waited for. The managers decide what becomes of it, also if nobody waits.
type release struct {
	stack    string
	number   uint64
	failed   *api.Release            // the release before, if this one is the way back from it
	all      map[string]*api.Release // the stack's releases, by ID
	saidWait bool                    // the user knows that the rollback waits for jobs
}

// judge reports whether waiting is over, and returns an error unless the release has succeeded. If the managers go back from a failed
// release, it waits for the end of that, and news says so.
func (r *release) judge() (over bool, news string, err error) {
	now, next := r.neighbours()
	switch {
	case now == nil || now.Uninstalled:
		return true, "", r.error("was removed before its outcome was known", "to see what is left: ctl stack history %s", r.stack)
	case now.SucceededAt != nil && r.failed != nil:
		return true, "", r.error("has failed: "+r.failed.Failure,
			"the stack is back at release %d, which was deployed again as release %d", now.RollbackOf, now.Number)
	case now.SucceededAt != nil:
		return true, "", nil
	case now.Failure != "" && r.failed != nil:
		return true, "", r.error("has failed: "+r.failed.Failure+"; the rollback has failed too: "+now.Failure,
			"%s", cmp.Or(r.adviceOnRotation(now), "the services were left as they are; for details: ctl stack ps "+r.stack))
	case now.Failure != "" && now.Atomic && next == nil: // the managers are about to go back
		if now.RollbackWait != nil && !r.saidWait {
			r.saidWait = true
			return false, fmt.Sprintf("release %d has failed; %s", now.Number, progress.RollbackWaits(now.RollbackWait)), nil
		}
	case now.Failure != "" && now.Atomic && next.RollbackOf != 0:
		r.failed, r.number = now, next.Number
		return false, rollbackNews(now, next), nil
	case now.Failure != "":
		return true, "", r.error("has failed: "+now.Failure, "%s", r.advice(now, next))
	case next != nil:
		by := ""
		if next.Actor != "" {
			by = ", by " + next.Actor
		}
		return true, "", r.error(fmt.Sprintf("was replaced by release %d%s, before its outcome was known", next.Number, by),
			"to see the outcome of that release: ctl stack history %s", r.stack)
	}
	return false, "", nil
}

// rollbackNews says that the managers go back from a failed release, and if they have given up waiting for jobs.
func rollbackNews(failed, back *api.Release) string {
	news := fmt.Sprintf("release %d has failed; rolling back to release %d", failed.Number, back.RollbackOf)
	waited := time.Duration(back.Meta.CreatedAt.GetSeconds()-failed.RollbackWait.GetSince().GetSeconds()) * time.Second
	if failed.RollbackWait != nil && waited >= progress.RollbackPatience {
		news += ", though these jobs have not ended: " + strings.Join(failed.RollbackWait.Jobs, ", ")
	}
	return news
}

// advice returns what to do after a failure. next is the release that somebody has deployed since, or nil.
func (r *release) advice(failed, next *api.Release) string {
	if next != nil {
		return fmt.Sprintf("release %d has replaced it: ctl stack history %s", next.Number, r.stack)
	}
	if advice := r.adviceOnRotation(failed); advice != "" {
		return advice
	}
	for _, one := range r.all {
		if one.Number < r.number && one.SucceededAt != nil && !one.NeverPromoted {
			return "the services were left as they are; to roll back: ctl stack rollback " + r.stack
		}
	}
	return "the services were left as they are; for details: ctl stack ps " + r.stack
}

// adviceOnRotation returns what to do if a failed rollback has kept rotated secrets or configs, as the next one would. Otherwise it
// returns "".
func (r *release) adviceOnRotation(failed *api.Release) string {
	sameID := func(a, b api.Release_Object) bool { return a.ID == b.ID }
	for _, source := range r.all {
		if source.Number != failed.RollbackOf {
			continue
		}
		if !slices.EqualFunc(source.Secrets, failed.Secrets, sameID) || !slices.EqualFunc(source.Configs, failed.Configs, sameID) {
			return fmt.Sprintf("the rollback has kept rotated secrets or configs; to restore their old content too: ctl stack rollback %s --to %d",
				r.stack, source.Number)
		}
	}
	return ""
}

// neighbours returns the release that is being waited for, and the one after it. Either may be nil.
func (r *release) neighbours() (now, next *api.Release) {
	for _, one := range r.all {
		switch {
		case one.Number == r.number:
			now = one
		case one.Number > r.number && (next == nil || one.Number < next.Number):
			next = one
		}
	}
	return now, next
}

// error returns an error about the release that the user has deployed.
func (r *release) error(what, hint string, args ...any) error {
	number := r.number
	if r.failed != nil {
		number = r.failed.Number
	}
	return errkind.New(errkind.Invalid, "release %d %s", number, what).On("stack", r.stack).WithHint(hint, args...)
}

// lackingSince returns the IDs of the services that do not run as wanted, if the release had succeeded before a revision. The deployment
// has changed nothing then, and the release's outcome says nothing about the present.
func (w *waiter) lackingSince(revision uint64) (ids []string) {
	r, _ := w.release.neighbours()
	if r.GetSucceededAt() == nil || r.Meta.Version.Index > revision {
		return nil
	}

	for id, s := range w.services {
		if s.now == nil || s.now.Spec.Schedule != nil || progress.IsStopped(s.now) || progress.IsHeld(s.now.UpdateStatus) {
			continue
		}

		v, _ := verdict.Current(s.now, func() verdict.Evidence { return s.evidence(time.Now(), w.nodes) })
		isUnconverged := !v.Converged && !progress.WantsNoTasks(s.now)
		if isUnconverged || !s.count(w.nodes).Reached() {
			ids = append(ids, id)
		}
	}
	return ids
}
