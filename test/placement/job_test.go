package placement

import (
	"fmt"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// minutely is a job that is due each minute.
const minutely = "minutely"

// reschedule changes when a job runs, and returns what it has changed.
func (w *world) reschedule(s *api.ServiceSpec) string {
	switch w.pick(4) {
	case 0:
		s.Schedule.Overlap = api.Schedule_Overlap(w.pick(len(api.Schedule_Overlap_name))) //nolint:gosec // small
	case 1:
		s.Schedule.Suspended = !s.Schedule.Suspended
	default:
		s.Task.ForceUpdate++
	}
	return fmt.Sprintf("schedule %s: %v, force %d", s.Annotations.Name, s.Schedule, s.Task.ForceUpdate)
}

// suspend ends a schedule, after it has worked for some time without trouble.
func (w *world) suspend() {
	for _, s := range w.services() {
		late := w.now.Sub(store.Time(s.NextRun))
		switch waits := servicespec.JobRuns(s) && s.Spec.Schedule.GetOverlap() == api.Schedule_WAIT; {
		case s.Spec.Schedule == nil || s.Spec.Schedule.Suspended:
			continue
		case late > 10*time.Second && !waits:
			w.fail("a job runs when it is due: %s was due %v ago", s.Spec.Annotations.Name, late)
		}
		next := s.Spec.Copy()
		next.Schedule.Suspended = true
		w.update("suspend "+next.Annotations.Name, func(tx *store.Tx) error {
			_, err := rules.UpdateService(tx, s.ID, &s.Meta.Version, next)
			return err
		})
	}
}

func (w *world) services() []*api.Service {
	all, err := store.Services.FindAll(w.store.Root(), store.All())
	if err != nil {
		w.fail("list services: %v", err)
	}
	return all
}

// oneRun looks at new tasks of jobs. A leader that has not heard of it yet may take a node for lost that has just come back.
func oneRun(before, after store.ReadTx) string {
	const news = 20
	tasks := find(after, store.All())
	for _, t := range tasks {
		if t.JobIteration == nil || store.Tasks.Get(before, t.ID) != nil {
			continue
		}
		for _, old := range tasks {
			n := store.Nodes.Get(after, old.NodeID)
			there := n != nil && n.Status.State == api.NodeStatus_READY && n.Meta.Version.Index+news < after.Revision()
			if old.ServiceID == t.ServiceID && old.JobIteration.Index < t.JobIteration.Index && old.Status.State == api.TaskState_RUNNING && there {
				return fmt.Sprintf("%s\nbegins while an earlier run has %s", describe(t), describe(old))
			}
		}
	}
	return ""
}

// runsAsDue compares the runs of jobs with their schedules.
func runsAsDue(before, after store.ReadTx) string {
	const most = 20
	services, err := store.Services.FindAll(after, store.All())
	if err != nil {
		return err.Error()
	}
	for _, s := range services {
		old, name := store.Services.Get(before, s.ID), s.Spec.Annotations.Name
		if len(s.JobRuns) > most {
			return fmt.Sprintf("%s keeps %d runs", name, len(s.JobRuns))
		}
		if old == nil || s.Spec.Schedule == nil || !s.Spec.Schedule.Equal(old.Spec.Schedule) {
			continue
		}
		began := s.JobStatus.JobIteration.Index - old.JobStatus.JobIteration.Index
		forced := s.Spec.Task.ForceUpdate != old.Spec.Task.ForceUpdate
		if s.NextRun.Equal(old.NextRun) {
			if began != 0 && !forced {
				return name + " runs, though it is not due"
			}
			continue
		}
		run := s.JobRuns[0]
		left := store.Time(s.NextRun).Sub(store.Time(run.StartedAt))
		skipped := run.Outcome == api.JobRun_SKIPPED && servicespec.JobRuns(old) && s.Spec.Schedule.Overlap == api.Schedule_SKIP
		switch {
		case !run.DueAt.Equal(old.NextRun), began != 1 && !skipped:
			return fmt.Sprintf("%s was due at %v, and then there is %v", name, old.NextRun, run)
		case !skipped && (left <= 0 || left > time.Minute):
			return fmt.Sprintf("%s is due again %v after %v", name, left, run)
		}
	}
	return ""
}
