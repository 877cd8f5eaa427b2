package rules

import (
	"fmt"
	"math"
	"reflect"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules/allocator"
	"holdfast/internal/manager/rules/quota"
	"holdfast/internal/manager/rules/validate"
	"holdfast/internal/manager/rules/versionrecord"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/manager/state/store"
)

// maxReplicas is the maximum number of tasks of a service.
const maxReplicas = 1_000_000

// maxSpecBytes is the size limit of a service's spec. The service also keeps the previous one, and each task has a copy, next to
// its status.
const maxSpecBytes = store.MaxObjectBytes/2 - 64<<10

// CreateService creates a service.
func CreateService(tx *store.Tx, spec *api.ServiceSpec) (*api.Service, error) {
	s, err := Declared.CreateService(tx, spec)
	if err != nil {
		return nil, err
	}
	return s, Declared.guardDependents(tx, nil, s)
}

// CreateService creates a service with a spec from this source, for a deployment.
func (from Source) CreateService(tx *store.Tx, spec *api.ServiceSpec) (*api.Service, error) {
	if spec == nil {
		return nil, errcode.Empty.At("spec").On(store.Services.Noun(), "")
	}
	return from.create(tx, api.Service{Spec: *spec})
}

func (from Source) createService(tx *store.Tx, given *api.Service) (*api.Service, error) {
	s, err := from.create(tx, *given)
	if err != nil {
		return nil, err
	}
	return s, from.guardDependents(tx, nil, s)
}

func (from Source) create(tx *store.Tx, s api.Service) (*api.Service, error) {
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
	s.PreviousSpec, s.PreviousSpecVersion, s.RolledOut = nil, nil, nil
	before := &api.Service{}
	if from == Earlier { // a restored service has its history again, in which a rollback must skip the failed versions
		before.VersionRecords = s.VersionRecords
	}
	keepRecords(before, &s)
	from.keepSuspension(tx, nil, &s)
	if err := checkServiceFormat(tx, &s); err != nil {
		return nil, err
	}
	createRuns(tx, &s)
	versionrecord.OpenVerdict(tx, nil, &s)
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

// storeAlone is storeService for a change outside a deployment. That leaves the other services as they are, so it must not start those that
// wait for this one.
func (from Source) storeAlone(tx *store.Tx, old, s *api.Service) (*api.Service, error) {
	if err := from.guardDependents(tx, old, s); err != nil {
		return nil, err
	}
	return storeService(tx, old, s)
}

// storeService stores s in place of old, if the cluster's format has all of its fields.
func storeService(tx *store.Tx, old, s *api.Service) (*api.Service, error) {
	if err := checkServiceFormat(tx, s); err != nil {
		return nil, err
	}
	if progress.IsStopped(s) { // runs that are missed are not made up
		s.NextRun = nil
	}
	versionrecord.RecordOutcome(tx, old, s)
	versionrecord.OpenVerdict(tx, old, s)
	return store.Services.Update(tx, s)
}

// RemoveService removes a service. Its tasks stay: the controllers that created them must remove them.
func RemoveService(tx *store.Tx, id string) (*api.Service, error) {
	s, err := get(tx, store.Services, id)
	if err == nil {
		err = Edited.guardDependents(tx, s, nil)
	}
	if err != nil {
		return nil, err
	}
	return store.Services.Delete(tx, id)
}

// checkChangedSpec checks a spec that is to replace that of old, and resolves the names in it.
func checkChangedSpec(tx *store.Tx, old *api.Service, spec *api.ServiceSpec) error {
	if spec.Annotations.Name != old.Spec.Annotations.Name {
		return errcode.ImmutableValue.At("spec.annotations.name", old.Spec.Annotations.Name, spec.Annotations.Name).
			WithHint("create a service with the new name and remove this one")
	}
	if reflect.TypeOf(spec.Mode) != reflect.TypeOf(old.Spec.Mode) {
		return errcode.Immutable.At("spec.mode").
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
	return validate.First(
		func() error {
			if n := spec.Size(); n > maxSpecBytes {
				return &errkind.Error{
					Kind: errkind.Limit, Field: "spec", Max: "448 KiB", Msg: fmt.Sprintf("has %d bytes, and the limit is 448 KiB", n),
					Hint: "put large data into configs",
				}
			}
			return nil
		},
		func() error { return validate.Annotations("spec.annotations", &spec.Annotations, validate.DNSName()) },
		func() error { return checkTaskSpec(tx, "spec.task", &spec.Task, true) },
		func() error {
			return validate.Templates("spec.task.container", &spec.Annotations, spec.Task.GetContainer())
		},
		func() error { return checkMode(spec) },
		func() error { return checkSchedule(tx, spec) },
		func() error { return checkRollout("spec.update", spec.Update, false) },
		func() error { return checkRollout("spec.rollback", spec.Rollback, true) },
		func() error { return validate.Duration("spec.start_deadline", spec.StartDeadline) },
		func() error { return validate.Duration("spec.restart_max_delay", spec.RestartMaxDelay) },
		func() error { return validate.Duration("spec.node_loss.delay", spec.NodeLoss.GetDelay()) },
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
	return errcode.Empty.At("spec.mode").
		WithHint("set one of replicated, global, replicated_job and global_job")
}

func checkCount(at string, n uint64) error {
	if n <= maxReplicas {
		return nil
	}
	e := errkind.Field(at, "is %d, must be from 0 to %d", n, maxReplicas)
	if int64(n) < 0 { //nolint:gosec // some clients send a negative number
		e = errcode.Negative.At(at, int64(n)) //nolint:gosec // see above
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
	if rollback && (u.Canary > 0 || u.PromoteAfter != nil) {
		return errkind.Field(at+".canary", "is set, but a rollback has no canaries")
	}
	return validate.First(
		func() error { return checkCount(at+".canary", u.Canary) },
		func() error { return validate.Duration(at+".promote_after", u.PromoteAfter) },
		func() error { return validate.Duration(at+".delay", u.Delay) },
		func() error { return validate.Duration(at+".monitor", u.Monitor) },
		func() error { return validate.Duration(at+".progress_deadline", u.ProgressDeadline) },
		func() error {
			return validate.Enum(at+".failure_action", u.FailureAction, api.UpdateConfig_FailureAction_name)
		},
		func() error { return validate.Enum(at+".order", u.Order, api.UpdateConfig_UpdateOrder_name) },
	)
}
