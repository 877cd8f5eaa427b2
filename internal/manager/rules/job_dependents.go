package rules

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules/allocator"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// A spec that waits for a job needs the job's work, such as a migration. The controllers only see that the job is complete, which it also
// is without tasks, or with an earlier spec. So a change that skips the work must stop the specs that wait for it. The same goes for an
// ordinary service whose completion is awaited.
//
// Deployments and rollbacks of stacks do not come here, because they say what the job and the waiting services are to be together.

// skip is a way in which a job can count as complete without its work.
type skip struct {
	happened string // completes "the job …"
	// refusable means that the change is refused if it would start a service which has no update to pause.
	refusable bool
}

// guardDependents keeps the services that wait for a job from starting if a change skips the job's work. old is nil if the job is
// created, and s is nil if it is removed.
func (from Source) guardDependents(tx *store.Tx, old, s *api.Service) error {
	job := old
	if job == nil {
		job = s
	}
	dependents := awaiting(tx, job)
	if len(dependents) == 0 || store.Verbatim(tx) || !allocator.Enabled(tx) {
		return nil
	}
	skipped := from.skipOf(tx, old, s)
	if skipped == nil {
		return nil
	}
	var updates []*api.Service
	for _, d := range dependents {
		tasks := tasksOf(tx, d)
		switch {
		case !progress.NeedsDependencies(d, tasks):
		// A held update still starts canaries.
		case d.RolledOut != nil && (d.UpdateStatus.GetState() == api.UpdateStatus_UPDATING || progress.AwaitsPromotion(d.UpdateStatus)):
			updates = append(updates, d)
		case d.RolledOut != nil && progress.IsPaused(d.UpdateStatus):
		case skipped.refusable && wantsToStart(d, tasks): // a pause holds nothing back if there is no earlier spec to keep
			return refuseSkip(job, d)
		}
	}
	for _, d := range updates { // only now, because the controllers commit their transaction even if a rollback is refused
		if err := pauseFor(tx, job, d, skipped); err != nil {
			return err
		}
	}
	return nil
}

// skipOf returns how a change skips the work that a job has yet to do, or nil if it does not.
func (from Source) skipOf(tx store.ReadTx, old, s *api.Service) *skip {
	var tasks []*api.Task
	if old != nil {
		tasks = tasksOf(tx, old)
		if holdsNobodyUp(old, tasks) {
			return nil
		}
	}
	switch {
	case s == nil: // a job that is created again may do other work. The removal is not refused, because docker stack rm needs it.
		return &skip{happened: "was removed"}
	case wantsNoTasks(s):
		return &skip{happened: "was scaled to 0", refusable: true}
	case old == nil:
		return nil
	case from == Earlier && !servicespec.SameTasks(&old.Spec.Task, &s.Spec.Task):
		// A job that has never completed has no version that is known to be too old.
		hasCompleted := slices.ContainsFunc(old.JobRuns, isCompleted) || slices.ContainsFunc(tasks, task.Complete)
		return &skip{happened: "was rolled back", refusable: hasCompleted}
	case returnsToCompletedWork(old, tasks, &s.Spec.Task):
		return &skip{happened: "got an earlier image or spec", refusable: true}
	case isCompleted(servicespec.LastJobRun(s)): // a client has written the whole object
		return &skip{happened: "was marked as complete", refusable: true}
	}
	return nil
}

// awaitsSkippedJob reports whether the paused update of a service must stay paused when it gets a spec by hand. That spec waits for the
// same jobs, and the controllers would take a skipped one for complete.
func awaitsSkippedJob(tx store.ReadTx, s *api.Service, spec *api.ServiceSpec) bool {
	next := *s
	next.Spec = *spec
	if !progress.IsPaused(s.UpdateStatus) || s.RolledOut == nil || len(spec.DependsOn) == 0 {
		return false
	}
	// An update creates no task until its dependencies are met. If it has, it was paused for another reason, which the spec may remove.
	tasks := tasksOf(tx, s)
	hasBegun := slices.ContainsFunc(tasks, func(t *api.Task) bool { return servicespec.SameWork(&t.Spec, &s.Spec.Task) })
	if hasBegun || !progress.NeedsDependencies(&next, tasks) {
		return false
	}
	return slices.ContainsFunc(spec.DependsOn, func(need *api.Dependency) bool {
		found, _ := store.Services.FindAll(tx, store.ByName(need.Service)) // the table has this index
		return len(found) > 0 && needsWorkOf(&next, found[0]) && isSkipped(found[0])
	})
}

// isSkipped reports whether a job has no tasks, or has returned to work from before its last run that failed or was stopped.
func isSkipped(job *api.Service) bool {
	if wantsNoTasks(job) {
		return true
	}
	work, _ := digestsOf(&job.Spec.Task)
	hasCompletedIt, skipped := false, false
	for _, r := range slices.Backward(job.JobRuns) {
		isItsWork := bytes.Equal(r.SpecDigest, work)
		switch {
		case isCompleted(r):
			hasCompletedIt = hasCompletedIt || isItsWork
		case r.Outcome != api.JobRun_RUNNING:
			skipped = hasCompletedIt && !isItsWork
		}
	}
	return skipped
}

// holdsNobodyUp reports whether a job, or a service that is meant to end, holds nobody up.
func holdsNobodyUp(s *api.Service, tasks []*api.Task) bool {
	if servicespec.IsJob(&s.Spec) || wantsNoTasks(s) {
		return isCompleted(servicespec.LastJobRun(s)) || wantsNoTasks(s)
	}
	isDone := func(t *api.Task) bool { return task.Complete(t) && servicespec.SameWork(&t.Spec, &s.Spec.Task) }
	return slices.ContainsFunc(tasks, isDone) && !slices.ContainsFunc(tasks, func(t *api.Task) bool { return task.Current(t) && !isDone(t) })
}

// returnsToCompletedWork reports whether a new spec gives a job an image or a spec that has completed before. Any other spec may be a fix,
// whose run counts.
func returnsToCompletedWork(old *api.Service, tasks []*api.Task, spec *api.TaskSpec) bool {
	var completed []*api.TaskSpec
	for _, t := range tasks {
		if task.Complete(t) {
			completed = append(completed, &t.Spec)
		}
	}
	// Failed attempts push completed tasks out of the history. The records of runs last longer, but have only digests.
	hasCompleted := func(spec *api.TaskSpec) bool {
		work, data := digestsOf(spec)
		return slices.ContainsFunc(old.JobRuns, func(r *api.JobRun) bool {
			return isCompleted(r) && bytes.Equal(r.SpecDigest, work) && bytes.Equal(r.DataDigest, data)
		})
	}
	if old.PreviousSpec != nil && hasCompleted(&old.PreviousSpec.Task) {
		completed = append(completed, &old.PreviousSpec.Task)
	}
	hasItsImage := func(other *api.TaskSpec) bool {
		return mayBeSameImage(other.GetContainer().GetImage(), spec.GetContainer().GetImage())
	}
	if !hasItsImage(&old.Spec.Task) && slices.ContainsFunc(completed, hasItsImage) {
		return true
	}
	isItsWork := func(other *api.TaskSpec) bool {
		forced := *other
		forced.ForceUpdate = spec.ForceUpdate // another attempt is no other work
		return servicespec.SameWork(&forced, spec)
	}
	return !isItsWork(&old.Spec.Task) && (hasCompleted(spec) || slices.ContainsFunc(completed, isItsWork))
}

// mayBeSameImage compares two images by their names, unless both have a digest. Clients do not always resolve one.
func mayBeSameImage(a, b string) bool {
	nameA, _, pinnedA := strings.Cut(a, "@")
	nameB, _, pinnedB := strings.Cut(b, "@")
	if pinnedA && pinnedB {
		return servicespec.SameImage(a, b)
	}
	return servicespec.SameImage(nameA, nameB)
}

// digestsOf returns what the record of a run with a spec has.
func digestsOf(spec *api.TaskSpec) (work, data []byte) {
	work, _ = servicespec.WorkDigest(spec) // the spec has been decoded from a message, so it can be encoded
	return work, servicespec.DataDigest(spec)
}

func isCompleted(r *api.JobRun) bool { return r.GetOutcome() == api.JobRun_COMPLETE }

func wantsNoTasks(s *api.Service) bool {
	return (s.Spec.GetReplicated() != nil || s.Spec.GetReplicatedJob() != nil) && progress.WantedSlots(s) == 0
}

// wantsToStart reports whether a service has tasks that are to run, or is so new that the controllers have not created them yet.
func wantsToStart(s *api.Service, tasks []*api.Task) bool {
	return !servicespec.JobWaits(s) && !wantsNoTasks(s) && (len(tasks) == 0 || slices.ContainsFunc(tasks, task.Wanted))
}

func tasksOf(tx store.ReadTx, s *api.Service) []*api.Task {
	tasks, _ := store.Tasks.FindAll(tx, store.ByServiceID(s.ID)) // the table has this index
	return tasks
}

func refuseSkip(job, waiting *api.Service) error {
	name := waiting.Spec.Annotations.Name
	return errkind.New(errkind.Refused,
		"the service %s waits for this version of the job, and would start although it has not completed", name).
		On(store.Services.Noun(), job.Spec.Annotations.Name).
		WithHint("deploy a job that completes, roll back the whole stack, or first roll back or remove %s", name)
}

// pauseFor pauses the update of a service as a failed one, so that the next deployment tries it again.
func pauseFor(tx *store.Tx, job, waiting *api.Service, skipped *skip) error {
	s := waiting.Copy()
	was := s.UpdateStatus
	s.UpdateStatus = &api.UpdateStatus{
		State: api.UpdateStatus_PAUSED, StartedAt: was.StartedAt, FirstStartedAt: was.FirstStartedAt,
		Message: fmt.Sprintf("update paused because the job %s %s before it completed; deploy both again, or run ctl service rollback %s",
			job.Spec.Annotations.Name, skipped.happened, s.Spec.Annotations.Name),
	}
	if was.Canary.GetPromoted() {
		s.UpdateStatus.Canary = was.Canary
	}
	_, err := store.Services.Update(tx, s)
	return err
}

// awaiting returns the services for which it matters whether a service is complete.
func awaiting(tx store.ReadTx, s *api.Service) []*api.Service {
	dependents, _ := store.Services.FindAll(tx, store.ByDependency(s.Spec.Annotations.Name)) // the table has this index
	return slices.DeleteFunc(dependents, func(d *api.Service) bool { return !needsWorkOf(d, s) })
}

// needsWorkOf reports whether a dependency of a service has work that could be skipped. A job always has, because a complete job meets
// every condition.
func needsWorkOf(s, dependency *api.Service) bool {
	return servicespec.IsJob(&dependency.Spec) || awaitsCompletion(s, dependency.Spec.Annotations.Name)
}

// IsAwaitedAsComplete reports whether any service waits for the completion of the one with a name. That one is meant to end.
func IsAwaitedAsComplete(tx store.ReadTx, name string) bool {
	dependents, _ := store.Services.FindAll(tx, store.ByDependency(name)) // the table has this index
	return slices.ContainsFunc(dependents, func(s *api.Service) bool { return awaitsCompletion(s, name) })
}

func awaitsCompletion(s *api.Service, name string) bool {
	return slices.ContainsFunc(s.Spec.DependsOn, func(need *api.Dependency) bool {
		return need.GetCondition() == api.Dependency_COMPLETE && strings.EqualFold(need.Service, name)
	})
}
