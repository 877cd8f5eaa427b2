package past

import (
	"context"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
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
	p, err := PlanRestore(ctx, c, k, r, arg)
	if err != nil {
		return nil, err
	}
	Warn(env, p.Warnings())
	env.Warn(p.Question())

	before, _ := p.Before.(*api.Service) // the managers refuse the rollback of a removed service
	after, _ := p.After.(*api.Service)
	return after, PrintRollbackPlan(env, before, after, p.Number)
}

// PrintRollbackPlan prints how the spec of a service would change if it returned to the version with a number, which is 0 if it is not
// known.
func PrintRollbackPlan(env *command.Env, before, after *api.Service, number uint64) error {
	fields, err := new(Differ).Fields(&api.Service{Spec: before.GetSpec()}, &api.Service{Spec: after.Spec})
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
