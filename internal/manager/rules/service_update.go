package rules

import (
	"cmp"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules/allocator"
	"holdfast/internal/manager/rules/jobrun"
	"holdfast/internal/manager/rules/olderclient"
	"holdfast/internal/manager/rules/versionrecord"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/servicelabel"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// UpdateService replaces the spec of a service. The current spec must not have changed since version. An equal spec
// changes nothing, except that a failed update resumes, a failed job runs again, and the status of a finished rollback is cleared.
func UpdateService(tx *store.Tx, id string, version *api.Version, spec *api.ServiceSpec) (*api.Service, error) {
	return Edited.replaceSpec(tx, id, version, spec, Edited.storeAlone)
}

// UpdateService replaces the spec of a service with one from this source, for a deployment or a rotation.
func (from Source) UpdateService(tx *store.Tx, id string, version *api.Version, spec *api.ServiceSpec) (*api.Service, error) {
	return from.replaceSpec(tx, id, version, spec, storeService)
}

// storeFunc stores s in place of old.
type storeFunc func(tx *store.Tx, old, s *api.Service) (*api.Service, error)

func (from Source) replaceSpec(tx *store.Tx, id string, version *api.Version, spec *api.ServiceSpec, save storeFunc) (*api.Service, error) {
	old, err := typed[*api.Service](forUpdate(tx, store.Services.AnyTable, id, version))
	if err != nil {
		return nil, err
	}
	if spec == nil {
		return nil, errcode.Empty.At("spec").On(store.Services.Noun(), id)
	}
	if err := checkStoppedLabel(old, spec); err != nil {
		return nil, err
	}
	s := *old
	s.Spec = *spec
	KeepCredentials(&s.Spec.Task, &old.Spec.Task)
	if from == Edited || from == Declared { // the others are stored specs, which have all fields
		olderclient.KeepUnknownSettings(tx, &old.Spec, &s.Spec)
	}
	if err := from.admit(tx, &old.Spec, &s.Spec); err != nil {
		return old, err
	}
	from.keepSuspension(tx, old, &s)
	changed, err := from.changeSpec(tx, old, &s)
	if err != nil {
		return old, err
	}
	s.UpdateStatus = from.statusAfter(tx, old, &s.Spec)
	from.startIfScaled(tx, old, &s)
	if from == Earlier {
		versionrecord.RecordRollback(tx, old, &s, 0)
	}
	if servicespec.JobAwaitsRetry(old) && servicespec.JobAwaitsRetry(&s) {
		jobrun.Begin(&s, nil, tx.Now())
	} else if !changed && s.UpdateStatus == old.UpdateStatus {
		return old, nil
	}
	return save(tx, old, &s)
}

// effect is what a change of the spec does to an unfinished update.
type effect int

const (
	supersedes effect = iota // the reconciler begins another update if any task is outdated
	keeps                    // the update stays as it is
	resumes                  // the update has failed, and is tried again
)

// effectOn returns what a new spec does to the update of a service.
func (from Source) effectOn(tx *store.Tx, old *api.Service, spec *api.ServiceSpec) effect {
	status := old.UpdateStatus
	// If the managers do not run the services, a rollback may stay "started" for ever.
	unfinished := progress.IsPaused(status) || progress.IsUnfinished(status) && allocator.Enabled(tx)
	before := old.Spec // with its labels in effect: if they come into effect only now, the user has not changed them
	if !unfinished || Earlier.admit(tx, nil, &before) != nil {
		return supersedes
	}
	sameTasks := servicespec.SameTasksAndPorts(&before, spec)
	switch {
	case from.onlyScales(status, &before, spec):
		return effectOfScaling(tx, old)
	case progress.IsPausedByUser(status) && sameTasks:
		return keeps
	case from == Edited && awaitsSkippedJob(tx, old, spec):
		return keeps
	case from == rotated && progress.IsPaused(status) && !progress.AwaitsPromotion(status): // canaries get the new data, and are held again
		return keeps
	case progress.HasFailed(status) && sameTasks && allocator.Enabled(tx):
		return resumes
	case before.Equal(spec), sameTasks && (status.State == api.UpdateStatus_UPDATING || hasCanaries(old) || status.Retrying):
		// No task may be left to begin another update, and then nothing would monitor the new ones.
		return keeps
	}
	return supersedes
}

// onlyScales reports whether a new spec is no more than a scaling. The number in a file differs from the service's after any scaling, so
// whoever deploys a failed spec again wants another try.
func (from Source) onlyScales(status *api.UpdateStatus, before, spec *api.ServiceSpec) bool {
	isRedeployed := from == Declared && progress.HasFailed(status)
	return servicespec.OnlyScales(before, spec) && !isRedeployed
}

// effectOfScaling returns what a scaling does to an unfinished update. It never resumes one, or an autoscaler would retry a failed update.
func effectOfScaling(tx *store.Tx, s *api.Service) effect {
	if progress.IsPaused(s.UpdateStatus) && versionrecord.IsStable(tx, s) { // the pause protects nothing, and ends as in Swarm
		return supersedes
	}
	return keeps
}

// hasCanaries reports whether the unfinished update of a service has or had canaries.
func hasCanaries(s *api.Service) bool {
	return s.Spec.Update.GetCanary() > 0 && s.RolledOut != nil && progress.IsUnfinished(s.UpdateStatus)
}

// statusAfter returns the status of a service's update once the service has another spec, or the same again.
func (from Source) statusAfter(tx *store.Tx, old *api.Service, spec *api.ServiceSpec) *api.UpdateStatus {
	status := old.UpdateStatus
	switch from.effectOn(tx, old, spec) {
	case keeps:
		return keptStatus(tx, old, spec)
	case resumes:
		return resumed(status, progress.Resumed(status))
	}
	if spec.Equal(&old.Spec) && status.GetState() != api.UpdateStatus_ROLLBACK_COMPLETED {
		return status
	}
	if from == Earlier && spec.Update.GetCanary() > 0 && !servicespec.SameTasksAndPorts(spec, &old.Spec) {
		// Going back is not held after canaries: nobody may be there to promote them, as after a failed atomic deployment.
		return &api.UpdateStatus{State: api.UpdateStatus_UPDATING, Message: "update in progress", Canary: &api.CanaryStatus{Promoted: true}}
	}
	return nil
}

// resumed completes the status of an update that continues after a pause. The reconciler then gives failed slots a new attempt, and waits
// for them before it replaces other tasks.
func resumed(paused, next *api.UpdateStatus) *api.UpdateStatus {
	next = next.Copy()
	next.FirstStartedAt, next.Retrying = cmp.Or(paused.FirstStartedAt, paused.StartedAt), true
	if !next.Canary.GetPromoted() {
		next.Canary = nil
	}
	return next
}

// changeSpec checks s, which is to replace old, and completes it: the spec of old becomes the previous one. If the
// specs are equal, it checks nothing, because objects that the spec refers to may have been removed.
func (from Source) changeSpec(tx *store.Tx, old, s *api.Service) (changed bool, err error) {
	if s.Spec.Equal(&old.Spec) {
		return false, nil
	}
	if err := checkChangedSpec(tx, old, &s.Spec); err != nil {
		return false, errkind.Naming(err, store.Services.Noun(), old.Spec.Annotations.Name)
	}
	if s.Spec.Equal(&old.Spec) { // only the names of networks had been replaced with IDs
		return false, nil
	}
	if from != Earlier && mixesEndpointModes(&old.Spec, &s.Spec) {
		return false, errkind.Field("spec.endpoint.mode", "cannot be changed with canaries, because engines cannot mix endpoint modes").
			On(store.Services.Noun(), old.Spec.Annotations.Name).WithHint("make this change with --update-canary 0")
	}
	if from != Earlier { // nothing may stand in the way of a rollback, whose slots then wait
		if err := checkHomesStay(tx, old, &s.Spec); err != nil {
			return false, err
		}
	}
	needsNewNetworks := from != Earlier && changesOnlyOldNetworks(&old.Spec, &s.Spec)
	if needsNewNetworks || outdatesTemplates(tx, &old.Spec, &s.Spec) {
		s.Spec.Task.ForceUpdate++
	}
	version := next(tx)
	from.setPreviousSpec(tx, old, s)
	replacesTasks := !servicespec.SameTasksAndPorts(&old.Spec, &s.Spec)
	if replacesTasks && !servicespec.AsksForRolledOut(s) && s.RolledOut != nil && versionrecord.IsStable(tx, old) {
		s.RolledOut = nil // the reconciler records the spec that it finds running
	}
	s.SpecVersion = &version
	if s.JobStatus.Equal(old.JobStatus) {
		if err := from.changeRuns(tx, old, s, s.Spec.Task.ForceUpdate > old.Spec.Task.ForceUpdate); err != nil {
			return false, err
		}
	}
	return true, allocate(tx, s)
}

// changesOnlyOldNetworks reports whether a service changes its networks in the older form, beside the task's spec. That would replace no
// task, because tasks are compared with the task's spec.
func changesOnlyOldNetworks(old, spec *api.ServiceSpec) bool {
	same := servicespec.SameWork(&api.TaskSpec{Networks: old.Networks}, &api.TaskSpec{Networks: spec.Networks})
	return !same && len(spec.Task.Networks) == 0 && servicespec.SameWork(&old.Task, &spec.Task)
}

// setPreviousSpec decides what a rollback of s returns to, and records it if canaries are dropped. s replaces old, and has another spec.
func (from Source) setPreviousSpec(tx *store.Tx, old, s *api.Service) {
	continues := from.effectOn(tx, old, &s.Spec) != supersedes
	awaitsPromotion := versionrecord.AwaitsPromotion(tx, old)
	if !awaitsPromotion {
		s.Rotations = nil
	}
	dropsCanaries := awaitsPromotion && !servicespec.SameTasksAndPorts(&old.Spec, &s.Spec)
	switch {
	case dropsCanaries && from == Earlier:
		abort(tx, old, s)
		return
	case dropsCanaries && from == rotated:
		versionrecord.RecordDrop(tx, old, s, versionrecord.Rotated)
	case dropsCanaries:
		versionrecord.RecordDrop(tx, old, s, versionrecord.Superseded)
	}
	// A rollback takes back the whole unfinished update. It must never roll out a spec whose canaries nobody has promoted.
	unpromoted := awaitsPromotion || hasCanaries(old) && !old.UpdateStatus.Canary.GetPromoted() && !isRollback(old.UpdateStatus)
	switch {
	case continues || unpromoted:
		if old.PreviousSpec != nil {
			previous := *old.PreviousSpec
			previous.Mode = s.Spec.Mode // it does not take back the scaling
			s.PreviousSpec = &previous
		}
	case old.SpecVersion.GetIndex() != next(tx).Index: // otherwise this transaction has already changed the spec
		s.PreviousSpec, s.PreviousSpecVersion, s.PreviousSpecAborted = &old.Spec, old.SpecVersion, false
	}
}

// keepSuspension keeps a schedule suspended through a deployment, unless a deployment has suspended it. s replaces old, which may be nil.
func (from Source) keepSuspension(tx *store.Tx, old, s *api.Service) {
	if store.Verbatim(tx) {
		return
	}
	schedule, was := s.Spec.Schedule, old.GetSpec()
	_, hadLabel := was.Annotations.Labels[servicelabel.Suspended]
	_, hasLabel := s.Spec.Annotations.Labels[servicelabel.Suspended]
	byHand := was.Schedule.GetSuspended() && !old.SuspendedByDeployment && !hadLabel && !hasLabel
	switch {
	case from != Declared && from != Earlier:
		s.SuspendedByDeployment = s.SuspendedByDeployment && schedule.GetSuspended()
	case byHand && schedule != nil:
		s.Spec.Schedule = schedule.Copy()
		s.Spec.Schedule.Suspended = true
	default:
		// A single service that is created suspended was suspended by hand.
		s.SuspendedByDeployment = schedule.GetSuspended() && s.Spec.Annotations.Labels[store.StackLabel] != ""
	}
}

// mixesEndpointModes reports whether the canaries of a new spec would run beside tasks with another endpoint mode.
func mixesEndpointModes(old, spec *api.ServiceSpec) bool {
	return spec.Update.GetCanary() > 0 && spec.Endpoint.GetMode() != old.Endpoint.GetMode() && len(kinds.NetworksOf(old)) > 0
}

func isRollback(u *api.UpdateStatus) bool {
	return progress.IsRollback(u) || u.GetState() == api.UpdateStatus_ROLLBACK_PAUSED
}

// updateService replaces a service, whose version must be the current one. If the caller leaves spec_version unchanged,
// updateService sets the previous spec. With another spec_version, the caller sets it.
func updateService(tx *store.Tx, given *api.Service) (*api.Service, error) {
	old, err := get(tx, store.Services, given.ID)
	if err != nil {
		return nil, err
	}
	s := unredacted(given, old)
	keepRecords(old, &s)
	olderclient.MendService(tx, old, &s)
	beginsAnew := progress.IsUnfinished(s.UpdateStatus) && !progress.IsPaused(s.UpdateStatus) && s.UpdateStatus.StartedAt == nil
	if progress.IsPaused(old.UpdateStatus) && beginsAnew {
		s.UpdateStatus = resumed(old.UpdateStatus, s.UpdateStatus)
	}
	if !s.Spec.Equal(&old.Spec) { // a write of the status must not bring stored labels into effect
		from := Edited
		if s.Spec.Equal(old.PreviousSpec) { // a controller rolls it back
			from = Earlier
		}
		if err := from.admit(tx, &old.Spec, &s.Spec); err != nil {
			return nil, err
		}
		from.startIfScaled(tx, old, &s)
	}
	if s.SpecVersion.Equal(old.SpecVersion) {
		_, err = Edited.changeSpec(tx, old, &s)
	} else if !s.Spec.Equal(&old.Spec) {
		if err = errkind.Naming(checkChangedSpec(tx, old, &s.Spec), store.Services.Noun(), old.Spec.Annotations.Name); err == nil {
			err = allocate(tx, &s)
		}
	}
	if err != nil {
		return nil, err
	}
	return Edited.storeAlone(tx, old, &s)
}

// keepRecords gives s the fields of old that only the managers write.
func keepRecords(old, s *api.Service) {
	s.VersionRecords = old.VersionRecords
	s.LeftData, s.Verdict = old.LeftData, old.Verdict
	s.PreviousSpecAborted, s.CanaryDroppedAt = old.PreviousSpecAborted, old.CanaryDroppedAt
	s.FailedCanary, s.Rotations, s.SuspendedByDeployment = old.FailedCanary, old.Rotations, old.SuspendedByDeployment
	s.StoppedAt, s.StartedAt = old.StoppedAt, old.StartedAt
}
