package rules

import (
	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules/versionrecord"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// RollbackService swaps the current spec and the previous one. The current spec must not have changed since version. A job runs again, as
// in Swarm. If the current spec awaits its promotion, this aborts it, and it does not become the previous one.
func RollbackService(tx *store.Tx, id string, version *api.Version) (*api.Service, error) {
	old, err := withPreviousSpec(tx, id, version)
	if err != nil {
		return nil, err
	}
	return Edited.rollBack(tx, old, KeepRotations(old, *old.PreviousSpec), old.PreviousSpecVersion)
}

// RollbackFailedUpdate is the automatic rollback of a service. The message says why there is one. It returns to exactly what has worked
// before, since a rotated secret may be the cause of the failure.
func RollbackFailedUpdate(tx *store.Tx, id string, version *api.Version, message string) (*api.Service, error) {
	old, err := withPreviousSpec(tx, id, version)
	if err != nil {
		return nil, err
	}
	spec, to := previousSpecWith(old, earlierTasks(tx, tx.Committed(), old))
	back, err := Edited.rollBack(tx, old, spec, to)
	if err != nil {
		return nil, err
	}
	s := back.Copy()
	versionrecord.RecordFailure(tx, s, old.Meta.SpecVersion.Index, message)
	s.UpdateStatus.Message, s.PreviousSpec, s.PreviousSpecAborted = message, nil, false // see progress.WasRolledBack
	return store.Services.Update(tx, s)
}

// withPreviousSpec returns a service that can be rolled back to its previous spec.
func withPreviousSpec(tx *store.Tx, id string, version *api.Version) (*api.Service, error) {
	old, err := typed[*api.Service](forUpdate(tx, store.Services.AnyTable, id, version))
	if err != nil {
		return nil, err
	}
	if err := CheckPlainRollback(old); err != nil {
		return nil, err
	}
	if old.PreviousSpec == nil {
		return nil, errcode.NoPreviousSpec.New().On(store.Services.Noun(), old.Spec.Annotations.Name)
	}
	return old, nil
}

// CheckPlainRollback refuses a rollback that names no version after an automatic rollback or an abort. Scripts run "update || rollback",
// and people repeat commands. s may be nil.
func CheckPlainRollback(s *api.Service) error {
	if !progress.WasTakenBack(s) {
		return nil
	}
	return AlreadyTakenBack(s, s.PreviousSpecAborted)
}

// AlreadyTakenBack returns the error of a rollback that names no version, after an automatic rollback or an abort.
func AlreadyTakenBack(s *api.Service, wasAborted bool) error {
	code, name := errcode.AlreadyRolledBack, s.Spec.Annotations.Name
	if wasAborted {
		code = errcode.AlreadyAborted
	}
	return code.New().On(store.Services.Noun(), name).
		WithHint("to deploy a particular version, find it with ctl service history %s, and run ctl service rollback %[1]s --to NUMBER", name)
}

// rollBack gives a service a spec that it had before, as of the given version. The source decides whether a job runs again.
func (from Source) rollBack(tx *store.Tx, old *api.Service, spec api.ServiceSpec, version *api.Version) (*api.Service, error) {
	s := *old
	s.Spec = spec
	if err := Earlier.admit(tx, &old.Spec, &s.Spec); err != nil {
		return nil, err
	}
	KeepCredentials(&s.Spec.Task, &old.Spec.Task)
	if err := checkChangedSpec(tx, old, &s.Spec); err != nil {
		return nil, errkind.Naming(err, store.Services.Noun(), old.Spec.Annotations.Name)
	}
	s.PreviousSpec, s.PreviousSpecAborted = &old.Spec, false
	s.SpecVersion, s.PreviousSpecVersion = version, old.SpecVersion
	if versionrecord.AwaitsPromotion(tx, old) && !servicespec.SameTasksAndPorts(&old.Spec, &s.Spec) {
		abort(tx, old, &s)
	}
	s.Rotations = nil
	if err := from.changeRuns(tx, old, &s, false); err != nil {
		return nil, err
	}
	s.UpdateStatus = &api.UpdateStatus{
		State: api.UpdateStatus_ROLLBACK_STARTED, Message: "manually requested rollback", StartedAt: store.Timestamp(tx.Now()),
	}
	if servicespec.IsJob(&s.Spec) { // it has no tasks to replace
		s.UpdateStatus = nil
	}
	if err := allocate(tx, &s); err != nil {
		return nil, err
	}
	versionrecord.RecordRollback(tx, old, &s, version.GetIndex())
	return Earlier.storeAlone(tx, old, &s)
}

// abort notes in s that it takes back the canaries of old. The service has no previous spec then, so that no client can spread them with
// another rollback.
func abort(tx *store.Tx, old, s *api.Service) {
	s.PreviousSpec, s.PreviousSpecVersion, s.PreviousSpecAborted = nil, old.SpecVersion, !store.Verbatim(tx)
	s.Rotations = nil
	versionrecord.RecordDrop(tx, old, s, versionrecord.Aborted)
}
