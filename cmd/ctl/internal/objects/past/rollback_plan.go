package past

import (
	"context"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/volumecheck"
	"holdfast/internal/model/kinds"
)

// rollbackPlan is the output of a rollback's dry run with -o json.
type rollbackPlan struct {
	DryRun  bool         `json:"dryRun"`
	Version uint64       `json:"version,string,omitempty"` // to which the service returns, if the history still has it
	Objects []ObjectDiff `json:"objects"`
}

// PlanRollback prints what the rollback of a service would change, with its warnings, and returns the service as it would be. The managers
// run the rollback and undo it, so they also refuse what they would refuse otherwise.
func PlanRollback(ctx context.Context, env *command.Env, c *client.Client, r *holdfast.Restore, arg string) (*api.Service, error) {
	k := kinds.Service()
	var err error
	if r.ID, err = findPast(ctx, c, k, []string{arg}); err != nil {
		return nil, err
	}
	found, err := command.FindAs[*api.Service](ctx, c, k, holdfast.Selector{IDs: []string{r.ID}})
	if err != nil {
		return nil, err
	}
	before := &api.Service{} // the managers refuse the rollback of a removed service
	if len(found) > 0 {
		before = found[0]
	}
	follows, err := command.FollowsSwarm(ctx, c)
	if err != nil {
		return nil, err
	}
	if follows && r.Number == 0 && len(found) > 0 { // as showRestore does before it asks
		r.Number = before.Meta.Generation - 1
	}
	done, err := sendRestore(ctx, env, c, k, r, arg, &holdfast.Operation{Op: &holdfast.Operation_DryRun{DryRun: &holdfast.DryRun{}}})
	if err != nil {
		return nil, err
	}
	after := done.GetService()
	number, err := RestoredNumber(ctx, c, r, after)
	if err != nil {
		return nil, err
	}
	if !isExplained(r, after) {
		warnOfFailedVersion(ctx, env, c, after, number)
	}
	env.Warn(volumecheck.Question(volumecheck.Replaced(&before.Spec, &after.Spec)))
	return after, PrintRollbackPlan(env, before, after, number)
}

// RestoredNumber returns the number of the version that a rollback gives a service, or 0 if the history no longer has it.
func RestoredNumber(ctx context.Context, c *client.Client, r *holdfast.Restore, after *api.Service) (uint64, error) {
	if r.Number != 0 {
		return r.Number, nil
	}
	versions, err := ServiceVersions(ctx, c, after.ID)
	for _, v := range versions {
		if v.Object.GetService().GetMeta().SpecVersion.Index == after.SpecVersion.GetIndex() {
			return v.Number, nil
		}
	}
	return 0, err
}

// PrintRollbackPlan prints how the spec of a service would change if it returned to the version with a number, which is 0 if it is not
// known.
func PrintRollbackPlan(env *command.Env, before, after *api.Service, number uint64) error {
	fields, err := new(Differ).Fields(&api.Service{Spec: before.Spec}, &api.Service{Spec: after.Spec})
	if err != nil {
		return err
	}
	name := after.Spec.Annotations.Name
	var objects []*holdfast.ObjectDiff
	if len(fields) > 0 {
		objects = append(objects, &holdfast.ObjectDiff{
			Kind: holdfast.Kind_KIND_SERVICE, ID: after.ID, Name: name, Action: holdfast.Action_ACTION_UPDATE, Fields: fields,
		})
	}
	err = PrintObjectDiffs(env, objects, func(all []ObjectDiff) any { return rollbackPlan{DryRun: true, Version: number, Objects: all} })
	switch {
	case err != nil:
		return err
	case len(fields) == 0:
		env.Notef("dry run: nothing was changed; the spec of %s would stay as it is", name)
	case number == 0:
		env.Notef("dry run: nothing was changed; %s would return to the spec from before its update", name)
	default:
		env.Notef("dry run: nothing was changed; %s would return to version %d", name, number)
	}
	return nil
}
