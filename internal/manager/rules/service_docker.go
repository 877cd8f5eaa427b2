package rules

import (
	"maps"

	"holdfast/api"
	"holdfast/internal/manager/rules/jobrun"
	"holdfast/internal/manager/rules/versionrecord"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// This file has the rules that exist only for Docker's clients.

// RepeatSpec makes the spec of a service its previous one, too. It does nothing if this transaction has changed the spec, if the
// previous one may still be needed to take an update back, or after an automatic rollback or an abort.
func RepeatSpec(tx *store.Tx, old *api.Service) (*api.Service, error) {
	justChanged := old.SpecVersion.GetIndex() == next(tx).Index
	unfinished := old.UpdateStatus != nil && old.UpdateStatus.CompletedAt == nil
	if justChanged || unfinished || progress.WasTakenBack(old) {
		return old, nil
	}

	// An update has no status until the controllers have seen it.
	if versionrecord.Evidence(tx, old, tx.Now()).HasOutdatedTask(old) {
		return old, nil
	}

	s := *old
	s.PreviousSpec, s.PreviousSpecVersion, s.UpdateStatus = &old.Spec, old.SpecVersion, nil
	return storeService(tx, old, &s)
}

// UpdateAsDocker is UpdateService with what Docker's clients expect of every update, even of one that changes nothing: the spec becomes
// the previous one, and a job runs again. It resumes a failed update, unless the client has only scaled the spec that it has read. It
// starts a stopped service, unless the spec has kinds.StoppedLabel.
func UpdateAsDocker(tx *store.Tx, id string, version *api.Version, spec *api.ServiceSpec) (*api.Service, error) {
	s, err := updateAsDocker(tx, id, version, spec)
	if err != nil || hasStoppedLabel(spec) {
		return s, err
	}
	return StartService(tx, s)
}

func updateAsDocker(tx *store.Tx, id string, version *api.Version, spec *api.ServiceSpec) (*api.Service, error) {
	old := store.Services.Get(tx, id)
	spec, wasRead := withoutLabel(spec, kinds.FailedUpdateLabel)
	if wasRead && old != nil && progress.ShownTasks(old) != nil {
		shown := kinds.WithTasks(&old.Spec, old.RolledOut)
		onlyStarts := progress.IsStopped(old) && !hasStoppedLabel(spec) && servicespec.SameTasksAndPorts(shown, spec)
		if onlyStarts || onlyScalesOrLabels(shown, spec) {
			return updateBesideHidden(tx, old, version, spec)
		}
		wasRead = false // it is taken literally
	}

	s, err := UpdateService(tx, id, version, excuseRemovedDependencies(tx, old, spec))
	if err == nil && !wasRead && progress.IsBlocked(s) {
		s, err = UpdateService(tx, id, &s.Meta.Version, &s.Spec)
	}
	if err == nil {
		s, err = RepeatSpec(tx, s)
	}
	if err != nil || progress.IsStopped(old) || !repeatsWithDocker(old, s) { // a start repeats no completed job
		return s, err
	}
	again := *s
	jobrun.Begin(&again, nil, tx.Now())
	return storeService(tx, s, &again)
}

// onlyScalesOrLabels reports whether a spec has the tasks that a client was shown, with other replicas or labels. A client that changes
// nothing may have named the shown image, in order to return to it.
func onlyScalesOrLabels(shown, spec *api.ServiceSpec) bool {
	spec, _ = withoutLabel(spec, kinds.StoppedLabel)
	scales := spec.GetReplicated().GetReplicas() != shown.GetReplicated().GetReplicas()
	return servicespec.SameTasksAndPorts(shown, spec) && (scales || !maps.Equal(shown.Annotations.Labels, spec.Annotations.Labels))
}

// updateBesideHidden stores a spec that has the earlier tasks which its client was shown. That neither resumes nor undoes the update.
func updateBesideHidden(tx *store.Tx, old *api.Service, version *api.Version, spec *api.ServiceSpec) (*api.Service, error) {
	spec = spec.Copy()
	spec.Task, spec.Endpoint = old.Spec.Task, old.Spec.Endpoint
	if _, has := spec.Annotations.Labels[kinds.ImageLabel]; has {
		spec.Annotations.Labels[kinds.ImageLabel] = old.Spec.Annotations.Labels[kinds.ImageLabel]
	}

	return Edited.replaceSpec(tx, old.ID, version, spec, func(tx *store.Tx, old, s *api.Service) (*api.Service, error) {
		s.UpdateStatus = old.UpdateStatus
		return Edited.storeAlone(tx, old, s)
	})
}

// keptStatus returns the status of an update that a new spec leaves as it is.
//
// In Swarm, scaling clears the status. The docker CLI relies on that: it reports a pause as the error of its own command, so a script
// that stops a service would never start it again. Scaling therefore dismisses a failed update, unless a task is left that keeps failing.
// The CLI would wait for that task for ever.
func keptStatus(tx *store.Tx, old *api.Service, spec *api.ServiceSpec) *api.UpdateStatus {
	status := old.UpdateStatus
	onlyScales := servicespec.OnlyScales(&old.Spec, spec)
	if !onlyScales && status.Dismissed && !progress.IsPaused(status) { // somebody asks again for what waits behind a failed job
		status = status.Copy()
		status.Dismissed = false
	}

	// A job can fail while the service that waits for it is stopped. That must end like a stop after the failure.
	mayYetBeBlocked := len(spec.DependsOn) > 0 && status.State == api.UpdateStatus_UPDATING && old.Verdict != nil && !progress.IsBlocked(old)
	if onlyScales && mayYetBeBlocked {
		status = status.Copy()
		status.Dismissed = spec.GetReplicated().GetReplicas() == 0
	}

	if !progress.IsBlocked(old) || !onlyScales {
		return status
	}

	// At zero replicas, the reconciler may not have removed the tasks yet.
	keepsNoTask := spec.GetReplicated().GetReplicas() == 0 || old.Spec.GetReplicated().GetReplicas() == 0
	status = status.Copy()
	status.Dismissed = keepsNoTask || !versionrecord.Evidence(tx, old, tx.Now()).HasUnsettledTask(old)
	return status
}

// withoutLabel removes a label from a spec, and reports whether it was there.
func withoutLabel(spec *api.ServiceSpec, label string) (_ *api.ServiceSpec, had bool) {
	_, had = spec.GetAnnotations().Labels[label]
	if had {
		spec = spec.Copy()
		delete(spec.Annotations.Labels, label)
	}
	return spec, had
}
