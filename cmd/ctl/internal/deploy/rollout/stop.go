package rollout

import (
	"context"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
)

// This file has what waiting needs to know about stopped services.

// ForStop adds a service whose tasks are to end.
func (w *Wait) ForStop(id string) {
	w.For(id)
	w.stops = true
}

// ForStart adds a service as it was before its start. An update that is paused stays so, and the command waits only for the tasks.
func (w *Wait) ForStart(env *command.Env, s *api.Service) {
	switch {
	case servicespec.JobAwaitsRetry(s) && !env.Quiet():
		env.Notef("the last run of %s has failed; to run it again: ctl service update --force %[1]s", s.Spec.Annotations.Name)
	case servicespec.JobWaits(s):
	case progress.IsPaused(s.UpdateStatus):
		w.For(s.ID)
		w.started = append(w.started, s.ID)
		notePause(env, s)
	default:
		w.For(s.ID)
	}
}

// skipStopped leaves out the services that the command has changed, but not started, and says so.
func (w *Wait) skipStopped(ctx context.Context, env *command.Env, c *client.Client) error {
	if w.stops || len(w.ids) == 0 {
		return nil
	}
	all, err := command.FindAs[*api.Service](ctx, c, kinds.Service(), holdfast.Selector{IDs: w.ids})
	for _, s := range all {
		if !progress.IsStopped(s) {
			continue
		}
		w.ids = slices.DeleteFunc(w.ids, func(id string) bool { return id == s.ID })
		if !env.Quiet() {
			env.Notef("%s", progress.StaysStopped(s.Spec.Annotations.Name))
		}
	}
	return err
}

// judgeStop is judge for a service whose tasks are to end.
func (s *service) judgeStop(now time.Time, nodes map[string]*api.Node, timeout time.Duration) time.Time {
	tasks := s.sorted()
	fail := func(why string) {
		s.end(&cli.Detailed{
			Err:   errkind.New(errkind.Invalid, "%s", why).On("service", s.name).WithHint("for details: ctl service ps %s", s.name),
			Lines: progress.Explain(s.now, tasks, nodes),
		})
	}

	var grace time.Duration
	for _, t := range tasks {
		grace = max(grace, time.Duration(t.Spec.GetContainer().GetStopGracePeriod().GetSeconds())*time.Second)
	}
	end := s.moved.Add(busyFactor*timeout + grace)
	awaitsDependents := slices.ContainsFunc(tasks, func(t *api.Task) bool { return task.Live(t) && !task.Parked(t) })

	switch isLost := func(t *api.Task) bool { return task.Lost(t, nodes[t.NodeID]) }; {
	case !progress.IsStopped(s.now):
		fail("was started again before its tasks had stopped")
	case s.count(nodes).Reached() && slices.ContainsFunc(tasks, isLost):
		fail("a task may still run on a node that is down; it stops when that node returns")
	case s.count(nodes).Reached():
		s.end(nil)
	case timeout == 0, awaitsDependents: // the managers limit the wait for those
		return time.Time{}
	case now.Before(end):
		return end
	default:
		fail("its tasks have not stopped")
	}
	return now
}

// stopProgress is progress for a stopped service.
func (s *service) stopProgress(nodes map[string]*api.Node) string {
	if left := s.count(nodes).Others; left > 0 {
		return "stopping " + display.Count(left, "task")
	}
	return "stopped"
}

func errStopped(s *api.Service, what string) error {
	name := s.Spec.Annotations.Name
	return errkind.New(errkind.Invalid, "%s", what).On("service", name).WithHint("to start it: ctl service start %s", name)
}

// awaitsStart returns an error if the release can have no outcome until somebody starts a service.
func (w *waiter) awaitsStart() error {
	r, _ := w.release.neighbours()
	if r == nil {
		return nil
	}

	for _, s := range w.sorted() {
		if !progress.IsStopped(s.now) {
			continue
		}
		isAwaited := func(other *service) bool {
			return other.now != nil && progress.WaitsFor(other.now, other.sorted(), s.now)
		}
		if progress.WasStoppedUntried(s.now, r) {
			return w.release.error("stays pending, because "+s.name+" was stopped", "to continue: ctl stack start %s", w.release.stack)
		}
		if slices.ContainsFunc(w.sorted(), isAwaited) {
			return w.release.error("stays pending, because it needs "+s.name+", which is stopped", "to continue: ctl service start %s", s.name)
		}
	}
	return nil
}
