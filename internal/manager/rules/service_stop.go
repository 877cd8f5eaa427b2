package rules

import (
	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules/allocator"
	"holdfast/internal/manager/rules/jobrun"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/manager/state/store"
)

// A stop is a mark beside the spec, so it makes no version. The reconciler does the rest.

// StopService marks a service as stopped. It returns old if that is stopped already.
func StopService(tx *store.Tx, old *api.Service) (*api.Service, error) {
	if progress.IsStopped(old) {
		return old, nil
	}
	if !allocator.Enabled(tx) {
		return nil, errkind.New(errkind.Refused, "cannot be stopped, because these managers do not run the cluster's tasks").
			On(store.Services.Noun(), old.Spec.Annotations.Name).WithHint("scale it to 0 instead")
	}

	s := *old
	s.StoppedAt = store.Timestamp(tx.Now())
	return storeService(tx, old, &s)
}

// StartService removes that mark. It returns old if that is not stopped.
func StartService(tx *store.Tx, old *api.Service) (*api.Service, error) {
	if !progress.IsStopped(old) {
		return old, nil
	}

	s := *old
	start(tx, &s)
	return storeService(tx, old, &s)
}

// start changes a shallow copy of a stopped service.
func start(tx *store.Tx, s *api.Service) {
	s.StoppedAt, s.StartedAt = nil, store.Timestamp(tx.Now())
	s.NextRun = jobrun.Next(&s.Spec, tx.Now())

	if s.Verdict != nil { // whoever waits for the service must wait for the new tasks
		s.Verdict = s.Verdict.Copy()
		s.Verdict.Converged = false
	}
}

// startIfScaled starts s, which replaces old, if a user has asked for another number of tasks. The number in a file is no such request.
func (from Source) startIfScaled(tx *store.Tx, old, s *api.Service) {
	wanted := progress.WantedSlots(s)
	if from == Edited && progress.IsStopped(old) && wanted > 0 && wanted != progress.WantedSlots(old) {
		start(tx, s)
	}
}

// checkStoppedLabel refuses the label that shows a stop on a service that runs. Its sender would believe that it stops the service.
func checkStoppedLabel(old *api.Service, spec *api.ServiceSpec) error {
	if progress.IsStopped(old) || !hasStoppedLabel(spec) || hasStoppedLabel(&old.Spec) {
		return nil
	}
	return errkind.Field("spec.annotations.labels", "has %s, which only shows that a service is stopped", kinds.StoppedLabel).
		On(store.Services.Noun(), old.Spec.Annotations.Name).
		WithHint("remove the label; to stop the service: ctl service stop %s", old.Spec.Annotations.Name)
}

func hasStoppedLabel(spec *api.ServiceSpec) bool {
	return spec.GetAnnotations().Labels[kinds.StoppedLabel] == "true"
}
