package stackapi

import (
	"maps"
	"slices"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/handlers/stackapi/internal/undo"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/rules/versionrecord"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/verdict"
	"holdfast/internal/model/servicespec"
)

// way is how a rollback gets to its target.
type way struct {
	target *api.Release
	// changes is what the rollback takes back. If it is nil, the target is deployed as it was.
	changes *api.ReleaseChanges
	// isLiteral is set if the target is deployed as it was, though nobody has named it.
	isLiteral bool
	// foreign has the names of the services with a failed or held update that no release has made. They are left to their owners.
	foreign []string
}

// wayBack returns the way of a rollback to the release with a number. For 0, it takes back the deployed release.
func (d *deployment) wayBack(number uint64) (*way, error) {
	if len(d.releases) == 0 && size(d.tx, d.stack, nil) == 0 {
		return nil, notFound(d.stack)
	}
	if number != 0 {
		target, err := d.releases.numbered(d.stack, number)
		return &way{target: target}, err
	}
	deployed := d.releases.deployed()
	if deployed == nil {
		return nil, errkind.New(errkind.Refused, "no release is deployed, so there is no previous one").On("stack", d.stack).
			WithHint("name the release to deploy by its number: ctl stack rollback %s --to NUMBER", d.stack)
	}
	if d.isAutomatic() {
		return d.wayFrom(d.releaseToTakeBack(deployed))
	}
	if err := d.checkNotTakenBack(d.lineage.withoutScalings(deployed)); err != nil {
		return nil, err
	}
	w, err := d.wayPastEmpty(d.releaseToTakeBack(deployed))
	if err == nil && len(w.foreign) > 0 {
		return nil, d.refuseForeignUpdate(w)
	}
	return w, err
}

// isAutomatic reports whether the managers roll back a failed release by themselves.
func (d *deployment) isAutomatic() bool { return d.request.Caller == leader.Caller }

// releaseToTakeBack returns the deployed release, unless that only records the scaling of one that has failed, or keeps crashing.
func (d *deployment) releaseToTakeBack(deployed *api.Release) *api.Release {
	base := d.lineage.withoutScalings(deployed)
	if base != nil && base != deployed && (!d.lineage.hasWorked(base) || d.hasBroughtCrashes(base)) {
		return base
	}
	return deployed
}

// hasBroughtCrashes reports whether a release has given a service the tasks that keep crashing. Its outcome is final, and may be from
// before that. If those tasks have served, the scaling is the more likely cause.
func (d *deployment) hasBroughtCrashes(r *api.Release) bool {
	before := d.lineage.replacedBy(r)
	for _, s := range d.was.services {
		v := s.Verdict
		isFromRelease := before != nil && before.Meta.CreatedVersion.Index < v.GetSince() && v.GetSince() <= r.Meta.CreatedVersion.Index
		if isFromRelease && v.Cause == api.Verdict_CRASHES && !verdict.HasServed(v, d.tx.Now()) {
			return true
		}
	}
	return false
}

// checkNotTakenBack refuses a rollback after an automatic one or an abort, which would take back a release that works. Scripts run
// "deploy || rollback", and people repeat commands. r may be nil.
func (d *deployment) checkNotTakenBack(r *api.Release) error {
	var e *errkind.Error
	switch replaced := d.releases.find(r.GetNumber() - 1); {
	case r.GetRollbackOf() != 0 && r.Actor == leader.Caller:
		e = errkind.New(errkind.Refused, "was already rolled back to release %d automatically, so nothing was changed", r.RollbackOf)
	case replaced.GetAborted():
		e = errkind.New(errkind.Refused, "release %d was already aborted", replaced.Number)
	default:
		return nil
	}
	return e.On("stack", d.stack).
		WithHint("to deploy a particular release, find it with ctl stack history %s, and run ctl stack rollback %[1]s --to NUMBER", d.stack)
}

// wayPastEmpty is wayFrom for the newest release that has changed something. It does not go past one that has failed: that has failed
// with the specs of a release that worked, so older specs are no remedy.
func (d *deployment) wayPastEmpty(r *api.Release) (*way, error) {
	w, err := d.wayFrom(r)
	if err != nil {
		return nil, err
	}
	previous := w.target.Number
	for w.changes != nil && d.isEmpty(r, w.changes) {
		hasFailed := r.Failure != "" && !d.lineage.isScaling(r)
		r = w.target
		if hasFailed || d.lineage.recordOf(r) == nil {
			return nil, d.nothingToTakeBack(previous)
		}
		w, err = d.wayFrom(r)
		if err != nil {
			return nil, err
		}
	}
	return w, nil
}

// isEmpty reports whether a release has changed nothing, or only records a scaling that somebody has taken back already.
func (d *deployment) isEmpty(r *api.Release, c *api.ReleaseChanges) bool {
	if d.lineage.isScaling(r) {
		now := d.was.state()
		c = undo.Between(undo.TakeBack(c, now), now)
	}
	return undo.IsEmpty(c)
}

// wayFrom returns the way that takes back a release.
func (d *deployment) wayFrom(r *api.Release) (*way, error) {
	u, w := d.lineage.recordOf(r), &way{}
	if u == nil {
		w.target, w.isLiteral = d.lineage.lastThatWorked(r), true
	} else {
		w.target = d.releases.find(u.returnsTo)
		w.changes = &api.ReleaseChanges{Before: u.before(d.was.hasRunWith), After: u.changes.After}
		w.changes.Before = undo.KeepRunning(w.changes, func(name string) uint64 { return d.releases.replicasInFile(name, u.returnsTo) })
		if r.Failure != "" {
			w.changes.Before = d.withoutInheritedCrashes(w.changes, r)
		}
		w.foreign = d.foreignUpdates(r, w.changes)
	}
	// The release before has the whole state then. Deploying it also brings back the secrets that the swarm has not kept.
	if u != nil && d.lineage.isExact {
		w.isLiteral = true
		if !u.onlyScales {
			w.target = d.lineage.lastThatWorked(r)
		}
	}
	if w.target == nil {
		return nil, errkind.New(errkind.NotFound, "there is no release before release %d that has succeeded", r.Number).
			On("stack", d.stack).WithHint("to list the releases: ctl stack history %s", d.stack)
	}
	return w, nil
}

// withoutInheritedCrashes returns the state before a failed release. The release may have changed only the labels of a service that still
// counted as stable, and has kept crashing since. That service gets its last stable tasks, as it would if the release had come later.
func (d *deployment) withoutInheritedCrashes(c *api.ReleaseChanges, r *api.Release) *api.StackState {
	before := *c.Before
	before.Services = maps.Clone(before.Services)
	for name, working := range d.was.working(d.lineage.log) {
		v := d.was.services[name].Verdict
		isInherited := v.GetCause() == api.Verdict_CRASHES && v.Since < r.Meta.CreatedVersion.Index && sameTasks(c, name)
		if isInherited && !d.lineage.isScaling(r) {
			before.Services[name] = kinds.WithTasks(before.Services[name], &api.RolledOut{Task: &working.Task, Endpoint: working.Endpoint})
		}
	}
	return &before
}

// foreignUpdates returns the names of the services whose updates have failed or are held, and are not those of a release.
func (d *deployment) foreignUpdates(r *api.Release, c *api.ReleaseChanges) (names []string) {
	if !d.lineage.isJudged {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(d.was.services)) {
		s := d.was.services[name]
		if !progress.IsPaused(s.UpdateStatus) && !versionrecord.AwaitsPromotion(d.tx, s) {
			continue
		}
		// The service may have been rolled back, and that may have failed too. A release that has succeeded has no unfinished update.
		spec := d.was.portable(&s.Spec)
		isOwn := r.SucceededAt == nil && (sameButForData(spec, c.After.GetServices()[name]) || sameButForData(spec, c.Before.Services[name]))
		if !isOwn {
			names = append(names, s.Spec.Annotations.Name)
		}
	}
	return names
}

// sameButForData reports whether two specs have the same tasks and ports, apart from what a rotation changes. other may be nil.
func sameButForData(spec, other *api.ServiceSpec) bool {
	if other == nil {
		return false
	}
	rotated := other.Copy()
	if c, now := rotated.Task.GetContainer(), spec.Task.GetContainer(); c != nil {
		c.Secrets, c.Configs = now.GetSecrets(), now.GetConfigs()
	}
	return servicespec.SameTasksAndPorts(spec, rotated)
}

// refuseForeignUpdate returns the error for a rollback whose user may well mean something else.
func (d *deployment) refuseForeignUpdate(w *way) error {
	return errkind.New(errkind.Refused, "service %s has a failed or held update that is not part of a release, so nothing was changed",
		w.foreign[0]).On("stack", d.stack).
		WithHint("to take back only that update: ctl service rollback %s; to deploy the current release again: ctl stack rollback %s --to %d; "+
			"to deploy the one before it: ctl stack rollback %[2]s --to %[4]d", w.foreign[0], d.stack, d.releases.deployed().Number, w.target.Number)
}

// nothingToTakeBack returns the error of a rollback that would change nothing.
func (d *deployment) nothingToTakeBack(previous uint64) error {
	return errkind.New(errkind.NotFound, "a rollback to release %d would change nothing", previous).On("stack", d.stack).
		WithHint("to deploy it anyway, and undo any rotation or other later change: ctl stack rollback %s --to %d; "+
			"to list the releases: ctl stack history %[1]s", d.stack, previous)
}
