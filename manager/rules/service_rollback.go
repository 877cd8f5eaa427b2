package rules

import (
	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/errcode"
	"holdfast/internal/jobs"
	"holdfast/internal/progress"
	"holdfast/manager/internal/versionrecord"
	"holdfast/manager/state/store"
)

// RollbackService swaps the current spec and the previous one. The current spec must not have changed since version. A job runs again, as
// in Swarm.
func RollbackService(tx *store.Tx, id string, version *api.Version) (*api.Service, error) {
	old, err := typed[*api.Service](forUpdate(tx, store.Services.AnyTable, id, version))
	if err != nil {
		return nil, err
	}
	if err := CheckPlainRollback(old); err != nil {
		return nil, err
	}
	if old.PreviousSpec == nil {
		return nil, errcode.NoPreviousSpec.New().
			On(store.Services.Noun(), old.Spec.Annotations.Name)
	}
	return Edited.rollBack(tx, old, *old.PreviousSpec, old.PreviousSpecVersion)
}

// CheckPlainRollback refuses a rollback that names no version if that would deploy the spec which an automatic rollback has taken back.
// Scripts run "update || rollback". s may be nil.
func CheckPlainRollback(s *api.Service) error {
	if !progress.WasRolledBack(s) {
		return nil
	}
	name := s.Spec.Annotations.Name
	return errcode.AlreadyRolledBack.New().
		On(store.Services.Noun(), name).
		WithHint("to deploy a particular version, find it with ctl service history %s, and run ctl service rollback %[1]s --to NUMBER", name)
}

// rollBack gives a service a spec that it had before, as of the given version. The source decides whether a job runs again.
func (from Source) rollBack(tx *store.Tx, old *api.Service, spec api.ServiceSpec, version *api.Version) (*api.Service, error) {
	s := *old
	s.Spec = spec
	if err := Earlier.admit(tx, &old.Spec, &s.Spec); err != nil {
		return nil, err
	}
	keepCredentials(&s.Spec.Task, &old.Spec.Task)
	if err := checkChangedSpec(tx, old, &s.Spec); err != nil {
		return nil, errkind.Naming(err, store.Services.Noun(), old.Spec.Annotations.Name)
	}
	s.PreviousSpec = &old.Spec
	s.SpecVersion, s.PreviousSpecVersion = version, old.SpecVersion
	if err := from.changeRuns(tx, old, &s, false); err != nil {
		return nil, err
	}
	s.UpdateStatus = &api.UpdateStatus{
		State: api.UpdateStatus_ROLLBACK_STARTED, Message: "manually requested rollback", StartedAt: store.Timestamp(tx.Now()),
	}
	if jobs.IsJob(&s.Spec) { // it has no tasks to replace
		s.UpdateStatus = nil
	}
	if err := allocate(tx, &s); err != nil {
		return nil, err
	}
	versionrecord.RecordRollback(tx, old, &s, version.GetIndex())
	return storeService(tx, old, &s)
}
