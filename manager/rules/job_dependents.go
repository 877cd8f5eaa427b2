package rules

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/jobs"
	"holdfast/internal/servicespec"
	"holdfast/internal/task"
	"holdfast/manager/state/store"
)

// A job that is rolled back counts as complete again. But a spec that has waited for the job's later version needs what that version was to
// do, such as a migration. The rollback of a stack does not come here, since it takes those specs back as well.

// holdDependents keeps the services that wait for an incomplete job from going on when the job alone returns to an earlier spec.
func holdDependents(tx *store.Tx, job *api.Service, earlier *api.ServiceSpec) error {
	run := jobs.LastRun(job)
	if run == nil || run.Outcome == api.JobRun_COMPLETE || servicespec.SameTasks(&job.Spec.Task, &earlier.Task) {
		return nil
	}
	dependents, _ := store.Services.FindAll(tx, store.ByDependency(job.Spec.Annotations.Name)) // the table has this index
	for _, s := range dependents {
		if err := holdDependent(tx, job, s); err != nil {
			return err
		}
	}
	return nil
}

func holdDependent(tx *store.Tx, job, s *api.Service) error {
	tasks, _ := store.Tasks.FindAll(tx, store.ByServiceID(s.ID)) // the table has this index
	tasks = slices.DeleteFunc(tasks, func(t *api.Task) bool { return !servicespec.SameWork(&t.Spec, &s.Spec.Task) })
	hasRun := slices.ContainsFunc(tasks, func(t *api.Task) bool { return t.RunningAt != nil || task.Complete(t) })
	updateWaits := s.UpdateStatus.GetState() == api.UpdateStatus_UPDATING &&
		s.UpdateStatus.GetProgress().GetHold() == api.UpdateProgress_DEPENDENCY
	taskWaits := slices.ContainsFunc(tasks, func(t *api.Task) bool {
		return task.Wanted(t) && t.SlotState.GetWait() == api.SlotState_DEPENDENCY
	})
	// Otherwise the job has no version that is known to be too old.
	jobHasCompleted := slices.ContainsFunc(job.JobRuns, func(r *api.JobRun) bool { return r.Outcome == api.JobRun_COMPLETE })
	switch {
	case hasRun, servicespec.AsksForRolledOut(s): // this spec does not need the later version
		return nil
	case updateWaits:
		return pauseFor(tx, job, s)
	case taskWaits && jobHasCompleted: // a new service or a job has no update to pause
		name := s.Spec.Annotations.Name
		return errkind.New(errkind.Refused,
			"the service %s waits for this version of the job, and would start although it has not completed", name).
			On(store.Services.Noun(), job.Spec.Annotations.Name).
			WithHint("deploy a job that completes, roll back the whole stack, or first roll back or remove %s", name)
	}
	return nil
}

// pauseFor pauses the update of a service as a failed one, so that the next deployment tries it again.
func pauseFor(tx *store.Tx, job, waiting *api.Service) error {
	s := waiting.Copy()
	was := s.UpdateStatus
	s.UpdateStatus = &api.UpdateStatus{
		State: api.UpdateStatus_PAUSED, StartedAt: was.StartedAt, FirstStartedAt: was.FirstStartedAt, Canary: was.Canary,
		Message: fmt.Sprintf(
			"update paused because the job %s was rolled back before it completed; deploy both again, or run ctl service rollback %s",
			job.Spec.Annotations.Name, s.Spec.Annotations.Name),
	}
	_, err := store.Services.Update(tx, s)
	return err
}

// IsAwaitedAsComplete reports whether any service waits for the completion of the one with a name. That one is meant to end.
func IsAwaitedAsComplete(tx store.ReadTx, name string) bool {
	awaitsIt := func(need *api.Dependency) bool {
		return need.GetCondition() == api.Dependency_COMPLETE && strings.EqualFold(need.Service, name)
	}
	dependents, _ := store.Services.FindAll(tx, store.ByDependency(name)) // the table has this index
	return slices.ContainsFunc(dependents, func(s *api.Service) bool { return slices.ContainsFunc(s.Spec.DependsOn, awaitsIt) })
}
