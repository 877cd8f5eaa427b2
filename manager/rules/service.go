package rules

import (
	"fmt"
	"math"
	"reflect"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/kinds"
	"holdfast/internal/progress"
	"holdfast/internal/task"
	"holdfast/manager/allocator"
	"holdfast/manager/internal/quota"
	"holdfast/manager/state/store"
)

// maxReplicas is the maximum number of tasks of a service.
const maxReplicas = 1_000_000

// maxSpecBytes is the size limit of a service's spec. The service also keeps the previous one, and each task has a copy, next to its status.
const maxSpecBytes = store.MaxObjectBytes/2 - 64<<10

// CreateService creates a service.
func CreateService(tx *store.Tx, spec *api.ServiceSpec) (*api.Service, error) {
	return Declared.CreateService(tx, spec)
}

// CreateService creates a service with a spec from this source.
func (from Source) CreateService(tx *store.Tx, spec *api.ServiceSpec) (*api.Service, error) {
	if spec == nil {
		return nil, errkind.Field("spec", "is empty").On(store.Services.Noun(), "")
	}
	return from.createService(tx, &api.Service{Spec: *spec})
}

func (from Source) createService(tx *store.Tx, given *api.Service) (*api.Service, error) {
	s := *given
	if err := from.admit(tx, nil, &s.Spec); err != nil {
		return nil, err
	}
	if err := checkServiceSpec(tx, s.ID, &s.Spec); err != nil {
		return nil, errkind.Naming(err, store.Services.Noun(), s.Spec.Annotations.Name)
	}
	if err := quota.Admit(tx, nil, &s.Spec); err != nil {
		return nil, errkind.Naming(err, store.Services.Noun(), s.Spec.Annotations.Name)
	}
	version := next(tx)
	s.SpecVersion = &version
	s.PreviousSpec, s.PreviousSpecVersion = nil, nil
	if err := checkServiceFormat(tx, &s); err != nil {
		return nil, err
	}
	changeRuns(tx, nil, &s, false)
	if err := allocate(tx, &s); err != nil {
		return nil, err
	}
	return store.Services.Create(tx, &s)
}

// allocate gives a service its published ports and virtual IPs, if the managers run the services.
func allocate(tx *store.Tx, s *api.Service) error {
	if !allocator.Concerns(s) || !allocator.Enabled(tx) {
		return nil
	}
	return errkind.Naming(allocator.New(tx).Service(s), store.Services.Noun(), s.Spec.Annotations.Name)
}

// UpdateService replaces the spec of a service. The current spec must not have changed since version. An equal spec
// changes nothing, but a job that has failed runs again.
func UpdateService(tx *store.Tx, id string, version *api.Version, spec *api.ServiceSpec) (*api.Service, error) {
	return Edited.UpdateService(tx, id, version, spec)
}

// UpdateService replaces the spec of a service with one from this source.
func (from Source) UpdateService(tx *store.Tx, id string, version *api.Version, spec *api.ServiceSpec) (*api.Service, error) {
	old, err := typed[*api.Service](forUpdate(tx, store.Services.AnyTable, id, version))
	if err != nil {
		return nil, err
	}
	if spec == nil {
		return nil, errkind.Field("spec", "is empty").On(store.Services.Noun(), id)
	}
	s := *old
	s.Spec = *spec
	keepCredentials(&s.Spec.Task, &old.Spec.Task)
	if err := from.admit(tx, &old.Spec, &s.Spec); err != nil {
		return old, err
	}
	changed, err := changeSpec(tx, old, &s)
	if err != nil {
		return old, err
	}
	if kinds.AwaitsRetry(old) && kinds.AwaitsRetry(&s) {
		BeginRun(&s, nil, tx.Now())
	} else if !changed {
		return old, nil
	}
	if !keepsUpdate(tx, old, &s.Spec) {
		s.UpdateStatus = nil
	}
	return storeService(tx, &s)
}

// RepeatSpec makes the spec of a service its previous one, too. It does nothing if this transaction has changed the spec, or if the previous one may
// still be needed to take an update back.
func RepeatSpec(tx *store.Tx, old *api.Service) (*api.Service, error) {
	if old.SpecVersion.GetIndex() == next(tx).Index || old.UpdateStatus != nil && old.UpdateStatus.CompletedAt == nil {
		return old, nil
	}
	if done, err := rolledOut(tx, old); err != nil || !done {
		return old, err
	}
	s := *old
	s.PreviousSpec, s.PreviousSpecVersion, s.UpdateStatus = &old.Spec, old.SpecVersion, nil
	return storeService(tx, &s)
}

// rolledOut reports whether no task of a service is still to be replaced. The status of an update does not say so before the controllers have seen it.
func rolledOut(tx store.ReadTx, s *api.Service) (bool, error) {
	tasks, err := store.Tasks.Find(tx, store.ByServiceID(s.ID))
	if err != nil {
		return false, err
	}
	for t := range tasks {
		if task.Live(t) && !task.UpToDate(s, t) {
			return false, nil
		}
	}
	return true, nil
}

// RollbackService swaps the current spec and the previous one. The current spec must not have changed since version.
func RollbackService(tx *store.Tx, id string, version *api.Version) (*api.Service, error) {
	old, err := typed[*api.Service](forUpdate(tx, store.Services.AnyTable, id, version))
	if err != nil {
		return nil, err
	}
	if old.PreviousSpec == nil {
		return nil, errkind.New(errkind.Refused, "does not have a previous spec to roll back to").
			On(store.Services.Noun(), old.Spec.Annotations.Name)
	}
	return rollBack(tx, old, *old.PreviousSpec, old.PreviousSpecVersion)
}

// rollBack gives a service a spec that it had before, as of the given version.
func rollBack(tx *store.Tx, old *api.Service, spec api.ServiceSpec, version *api.Version) (*api.Service, error) {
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
	changeRuns(tx, old, &s, false)
	s.UpdateStatus = &api.UpdateStatus{
		State: api.UpdateStatus_ROLLBACK_STARTED, Message: "manually requested rollback", StartedAt: store.Timestamp(tx.Now()),
	}
	if kinds.IsJob(&s.Spec) { // it has no tasks to replace
		s.UpdateStatus = nil
	}
	if err := allocate(tx, &s); err != nil {
		return nil, err
	}
	return storeService(tx, &s)
}

// changeSpec checks s, which is to replace old, and completes it: the spec of old becomes the previous one. If the
// specs are equal, it checks nothing, because objects that the spec refers to may have been removed.
func changeSpec(tx *store.Tx, old, s *api.Service) (changed bool, err error) {
	if s.Spec.Equal(&old.Spec) {
		return false, nil
	}
	if err := checkChangedSpec(tx, old, &s.Spec); err != nil {
		return false, errkind.Naming(err, store.Services.Noun(), old.Spec.Annotations.Name)
	}
	if s.Spec.Equal(&old.Spec) { // only the names of networks had been replaced with IDs
		return false, nil
	}
	version := next(tx)
	switch {
	case keepsUpdate(tx, old, &s.Spec):
		s.Spec.Endpoint = old.Spec.Endpoint // an empty one in place of none would make the updated tasks outdated
		if old.PreviousSpec != nil {
			previous := *old.PreviousSpec
			previous.Mode = s.Spec.Mode // a rollback takes back the update, and not the scaling
			s.PreviousSpec = &previous
		}
	case !version.Equal(old.SpecVersion): // otherwise this transaction has already changed the spec
		s.PreviousSpec, s.PreviousSpecVersion = &old.Spec, old.SpecVersion
	}
	s.SpecVersion = &version
	if s.JobStatus.Equal(old.JobStatus) {
		changeRuns(tx, old, s, s.Spec.Task.ForceUpdate > old.Spec.Task.ForceUpdate)
	}
	return true, allocate(tx, s)
}

// keepsUpdate reports whether a new spec leaves an unfinished update as it is. Scaling does: otherwise an autoscaler would resume an update
// that has failed, and make the bad spec the one to roll back to.
func keepsUpdate(tx store.ReadTx, old *api.Service, spec *api.ServiceSpec) bool {
	// If the managers do not run the services, a rollback may stay "started" for ever.
	unfinished := progress.IsPaused(old.UpdateStatus) || progress.IsUnfinished(old.UpdateStatus) && allocator.Enabled(tx)
	before := old.Spec // with its labels in effect: if they come into effect only now, the user has not changed them
	return unfinished && Earlier.admit(tx, nil, &before) == nil && (kinds.OnlyScales(&before, spec) || before.Equal(spec))
}

// storeService stores a changed service, if the cluster's format has all of its fields.
func storeService(tx *store.Tx, s *api.Service) (*api.Service, error) {
	if err := checkServiceFormat(tx, s); err != nil {
		return nil, err
	}
	return store.Services.Update(tx, s)
}

// updateService replaces a service, whose version must be the current one. If the caller leaves spec_version unchanged,
// updateService sets the previous spec. With another spec_version, the caller sets it.
func updateService(tx *store.Tx, given *api.Service) (*api.Service, error) {
	old, err := get(tx, store.Services, given.ID)
	if err != nil {
		return nil, err
	}
	s := *given
	keepCredentials(&s.Spec.Task, &old.Spec.Task)
	mendForOlderClient(old, &s)
	if !s.Spec.Equal(&old.Spec) { // a write of the status must not bring stored labels into effect
		from := Edited
		if s.Spec.Equal(old.PreviousSpec) { // a controller rolls it back
			from = Earlier
		}
		if err := from.admit(tx, &old.Spec, &s.Spec); err != nil {
			return nil, err
		}
	}
	if s.SpecVersion.Equal(old.SpecVersion) {
		_, err = changeSpec(tx, old, &s)
	} else if !s.Spec.Equal(&old.Spec) {
		if err = errkind.Naming(checkChangedSpec(tx, old, &s.Spec), store.Services.Noun(), old.Spec.Annotations.Name); err == nil {
			err = allocate(tx, &s)
		}
	}
	if err != nil {
		return nil, err
	}
	return storeService(tx, &s)
}

// RemoveService removes a service. Its tasks stay: the controllers that created them must remove them.
func RemoveService(tx *store.Tx, id string) (*api.Service, error) {
	if _, err := get(tx, store.Services, id); err != nil {
		return nil, err
	}
	return store.Services.Delete(tx, id)
}

// checkChangedSpec checks a spec that is to replace that of old, and resolves the names in it.
func checkChangedSpec(tx *store.Tx, old *api.Service, spec *api.ServiceSpec) error {
	if spec.Annotations.Name != old.Spec.Annotations.Name {
		return errkind.Field("spec.annotations.name", "cannot be changed from %s to %s",
			old.Spec.Annotations.Name, spec.Annotations.Name).
			WithHint("create a service with the new name and remove this one")
	}
	if reflect.TypeOf(spec.Mode) != reflect.TypeOf(old.Spec.Mode) {
		return errkind.Field("spec.mode", "cannot be changed").
			WithHint("remove the service and create it in the other mode")
	}
	if err := checkServiceSpec(tx, old.ID, spec); err != nil {
		return err
	}
	return quota.Admit(tx, old, spec)
}

// checkServiceSpec checks a service's spec, and replaces the names of networks with IDs. id is empty for a new service.
// spec must be a shallow copy of the caller's.
func checkServiceSpec(tx store.ReadTx, id string, spec *api.ServiceSpec) error {
	return first(
		func() error {
			if n := spec.Size(); n > maxSpecBytes {
				return &errkind.Error{
					Kind: errkind.Limit, Field: "spec", Max: "448 KiB", Msg: fmt.Sprintf("has %d bytes, and the limit is 448 KiB", n), Hint: "put large data into configs",
				}
			}
			return nil
		},
		func() error { return checkAnnotations("spec.annotations", &spec.Annotations, dnsName()) },
		func() error { return checkTaskSpec(tx, "spec.task", &spec.Task, true) },
		func() error {
			return checkTemplates("spec.task.container", &spec.Annotations, spec.Task.GetContainer())
		},
		func() error { return checkMode(spec) },
		func() error { return checkSchedule(tx, spec) },
		func() error { return checkRollout("spec.update", spec.Update, false) },
		func() error { return checkRollout("spec.rollback", spec.Rollback, true) },
		func() error { return checkDuration("spec.start_deadline", spec.StartDeadline) },
		func() error { return checkDuration("spec.node_loss.delay", spec.NodeLoss.GetDelay()) },
		func() error { return checkEndpoint("spec.endpoint", spec.Endpoint) },
		func() (err error) {
			spec.Task.Networks, err = resolveNetworks(tx, "spec.task.networks", spec.Task.Networks)
			return err
		},
		func() (err error) {
			spec.Networks, err = resolveNetworks(tx, "spec.networks", spec.Networks)
			return err
		},
		func() error { return checkPortsFree(tx, "spec.endpoint", id, spec.Endpoint.GetPorts()) },
		func() error { return checkDependencies(tx, "spec.depends_on", spec) },
	)
}

func checkMode(spec *api.ServiceSpec) error {
	switch m := spec.Mode.(type) {
	case *api.ServiceSpec_Replicated:
		return checkCount("spec.replicated.replicas", m.Replicated.GetReplicas())
	case *api.ServiceSpec_Global:
		return nil
	case *api.ServiceSpec_ReplicatedJob:
		if err := checkCount("spec.replicated_job.max_concurrent", m.ReplicatedJob.GetMaxConcurrent()); err != nil {
			return err
		}
		if err := checkCount("spec.replicated_job.total_completions", m.ReplicatedJob.GetTotalCompletions()); err != nil {
			return err
		}
		return checkJob(spec)
	case *api.ServiceSpec_GlobalJob:
		return checkJob(spec)
	}
	return errkind.Field("spec.mode", "is empty").
		WithHint("set one of replicated, global, replicated_job and global_job")
}

func checkCount(at string, n uint64) error {
	if n <= maxReplicas {
		return nil
	}
	e := errkind.Field(at, "is %d, must be from 0 to %d", n, maxReplicas)
	if int64(n) < 0 { //nolint:gosec // some clients send a negative number
		e = errkind.Field(at, "is %d, must not be negative", int64(n)) //nolint:gosec // see above
	}
	e.Max = fmt.Sprint(maxReplicas)
	return e
}

// checkRollout checks an update or rollback config.
func checkRollout(at string, u *api.UpdateConfig, rollback bool) error {
	if u == nil {
		return nil
	}
	ratio := float64(u.MaxFailureRatio)
	if anyNumber := rollback && !math.IsNaN(ratio) && !math.IsInf(ratio, 0); !anyNumber && !(ratio >= 0 && ratio <= 1) { // as in Swarm
		return errkind.Field(at+".max_failure_ratio", "is %g, must be from 0 to 1", u.MaxFailureRatio)
	}
	return first(
		func() error { return checkDuration(at+".delay", u.Delay) },
		func() error { return checkDuration(at+".monitor", u.Monitor) },
		func() error { return checkDuration(at+".progress_deadline", u.ProgressDeadline) },
		func() error {
			return checkEnum(at+".failure_action", u.FailureAction, api.UpdateConfig_FailureAction_name)
		},
		func() error { return checkEnum(at+".order", u.Order, api.UpdateConfig_UpdateOrder_name) },
	)
}
