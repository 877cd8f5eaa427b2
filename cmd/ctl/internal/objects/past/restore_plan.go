package past

import (
	"context"
	"fmt"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/volumecheck"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/servicespec"
)

// Restoration is what a restore or a rollback does to an object. The commands and the web UI both describe it with this type.
type Restoration struct {
	Before, After kinds.Object // Before is nil if the object was removed
	Number        uint64       // of the version that returns; 0 if it is not known
	Failure       string       // a warning that this version has failed, or was never promoted
	Others        []string     // the other warnings, also those of the managers
}

// PlanRestore lets the managers run a restore and undo it, so they choose the version, and refuse what they would refuse otherwise. If a
// followed swarm needs the number of the version, it sets that in r.
func PlanRestore(ctx context.Context, c *client.Client, k *kinds.Kind, r *holdfast.Restore, arg string) (*Restoration, error) {
	before, err := present(ctx, c, k, r.ID)
	if err != nil {
		return nil, err
	}
	follows, err := command.FollowsSwarm(ctx, c)
	if err != nil {
		return nil, err
	}
	if follows && r.Number == 0 && before != nil { // as showRestore does before it asks
		r.Number = before.GetMeta().Generation - 1
	}
	return sendRestore(ctx, c, k, r, arg, before, &holdfast.Operation{Op: &holdfast.Operation_DryRun{DryRun: &holdfast.DryRun{}}})
}

// present returns the object with an ID, or nil if it was removed.
func present(ctx context.Context, c *client.Client, k *kinds.Kind, id string) (kinds.Object, error) {
	found, err := c.Objects().Get(ctx, &holdfast.GetRequest{Kind: k.Number, ID: id})
	if errkind.Is(err, errkind.NotFound) {
		return nil, nil //nolint:nilnil // a removed object is no failure
	}
	if err != nil {
		return nil, err
	}
	return command.Unwrap(k, found.Object)
}

// Warnings returns all warnings.
func (p *Restoration) Warnings() []string {
	return slices.Concat(p.Others, command.CauseIf(p.Failure != "", p.Failure))
}

// Question asks about the volumes of a service that are replaced with others.
func (p *Restoration) Question() command.Question {
	before, existed := p.Before.(*api.Service)
	after, isService := p.After.(*api.Service)
	if !existed || !isService {
		return command.Question{}
	}
	return volumecheck.Question(volumecheck.Replaced(&before.Spec, &after.Spec))
}

// explain finds the version and the warnings. The change may have been made already, so it leaves out what it cannot read.
func (p *Restoration) explain(ctx context.Context, c *client.Client, r *holdfast.Restore) {
	p.Number = r.Number
	switch after := p.After.(type) {
	case *api.Service:
		versions, _ := ServiceVersions(ctx, c, after.ID)
		p.explainVersion(r, after, versions)

		if before, _ := p.Before.(*api.Service); startsRun(before, after) {
			p.Others = append(p.Others, "the job "+after.Spec.Annotations.Name+" runs again")
		}
	case *api.Volume:
		if after.VolumeInfo == nil {
			const text = "only the settings of the volume %s are restored; its driver creates a new, empty disk"
			p.Others = append(p.Others, fmt.Sprintf(text, after.Spec.Annotations.Name))
		}
	}
}

// startsRun reports whether a change starts a run of a job. before may be nil.
func startsRun(before, after *api.Service) bool {
	if !servicespec.JobRuns(after) {
		return false
	}
	earlier := before.GetJobStatus()
	return earlier == nil || after.JobStatus == nil || earlier.JobIteration.Index != after.JobStatus.JobIteration.Index
}

// explainVersion says which version a service gets, and what is known against it. versions has the newest first.
func (p *Restoration) explainVersion(r *holdfast.Restore, s *api.Service, versions []*holdfast.Version) {
	name := s.Spec.Annotations.Name
	if !r.Rollback { // once the change is made, the history also has its result
		versions = slices.DeleteFunc(versions, func(v *holdfast.Version) bool { return madeAt(v) == s.Meta.SpecVersion.Index })
	}
	if p.Before == nil && r.Number == 0 && len(versions) > 0 && outcomeIn(s, versions[0]).NeverPromoted {
		const text = "the canaries of version %d of %s were never promoted, so it has the spec from before them"
		p.Others = append(p.Others, fmt.Sprintf(text, versions[0].Number, name))
	}

	if p.Before != nil && !r.Rollback && r.Number == 0 {
		r = &holdfast.Restore{Number: p.Before.GetMeta().Generation - 1}
	}
	i := slices.IndexFunc(versions, func(v *holdfast.Version) bool { return isTarget(r, s, v) })
	if i < 0 {
		return
	}
	p.Number = versions[i].Number

	switch o := outcomeIn(s, versions[i]); {
	case isExplained(r, s):
	case o.Result == api.VersionRecord_FAILED:
		p.Failure = fmt.Sprintf("version %d of %s failed when it was last deployed: %s", p.Number, name, o.Reason)
	case o.NeverPromoted:
		p.Failure = fmt.Sprintf("the canaries of version %d of %s were never promoted; all tasks get it now", p.Number, name)
	}
}

// madeAt returns the revision that has made a version of a service.
func madeAt(v *holdfast.Version) uint64 { return v.Object.GetService().GetMeta().SpecVersion.Index }

// isTarget reports whether a restore has given a service a version.
func isTarget(r *holdfast.Restore, s *api.Service, v *holdfast.Version) bool {
	switch {
	case r.Number != 0:
		return v.Number == r.Number
	case r.Rollback:
		return madeAt(v) == s.SpecVersion.GetIndex()
	}
	return v.Object.GetService() != nil && servicespec.SameTasksAndPorts(&v.Object.GetService().Spec, &s.Spec)
}

// outcomeIn returns the outcome of an earlier version of a service. The service's own record counts first, because the history knows
// nothing of a dry run, and has no outcomes for a removed service.
func outcomeIn(s *api.Service, v *holdfast.Version) *holdfast.VersionOutcome {
	for _, r := range s.VersionRecords {
		if r.Revision == madeAt(v) {
			return &holdfast.VersionOutcome{Result: r.Outcome, Reason: r.Reason, NeverPromoted: r.NeverPromoted}
		}
	}
	return &holdfast.VersionOutcome{Result: v.Outcome.GetResult(), Reason: v.Outcome.GetReason(), NeverPromoted: v.Outcome.GetNeverPromoted()}
}

// isExplained reports whether the managers have chosen a version that has served. They say themselves if it has crashed since.
func isExplained(r *holdfast.Restore, s *api.Service) bool {
	isServedTarget := func(v *api.VersionRecord) bool { return v.Served && v.Revision == s.SpecVersion.GetIndex() }
	return r.Rollback && r.Number == 0 && slices.ContainsFunc(s.VersionRecords, isServedTarget)
}
