package page

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/deploy/change"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
)

// planRestore plans to give an object an earlier version, or to bring it back. Without a version, the managers choose one.
func planRestore(ctx context.Context, q *request, action string) (*plan, error) {
	noun := q.form.Get("kind")
	if action == "rollback" {
		noun = "service"
	}
	k, err := command.KindNamed(noun)
	if err != nil || !slices.Contains(restorable(), noun) {
		return nil, errkind.Field("kind", "%q cannot be restored", noun)
	}
	r := &holdfast.Restore{Kind: k.Number, Rollback: action == "rollback"}
	if r.ID, err = q.required("id"); err != nil {
		return nil, err
	}
	if r.Number, err = q.number("version"); err != nil {
		return nil, err
	}
	return planReturn(ctx, q, k, r)
}

// planUndoService plans a rollback that names no version, as "ctl service rollback" does.
func planUndoService(ctx context.Context, q *request) (*plan, error) {
	s, err := resolve[*api.Service](ctx, q, kinds.Service(), "id")
	if err != nil {
		return nil, err
	}
	return planReturn(ctx, q, kinds.Service(), &holdfast.Restore{Kind: holdfast.Kind_KIND_SERVICE, ID: s.ID, Rollback: true})
}

// planReturn plans a restore or a rollback with a dry run.
func planReturn(ctx context.Context, q *request, k *kinds.Kind, r *holdfast.Restore) (*plan, error) {
	planned, err := past.PlanRestore(ctx, q.client, k, r, r.ID)
	if err != nil {
		return nil, err
	}
	p, err := restoredFields(ctx, q, k, r, planned)
	if err != nil {
		return nil, err
	}
	p.nameReturn(k, r, planned)
	p.Seen += " " + decimal(planned.Number) // an outcome can change the target without a new spec

	p.Failure, p.Warnings, p.Questions = planned.Failure, planned.Others, []command.Question{planned.Question()}
	if q.Follows {
		p.Questions = append(p.Questions, command.SwarmQuestion())
	}

	p.Back = address("changes", "kind", k.Noun, "id", r.ID)
	if s, isService := planned.After.(*api.Service); isService {
		p.Back = address("service", "name", s.Spec.Annotations.Name)
		if r.Rollback {
			p.Warnings = append(p.Warnings, change.EarlierDataWarnings(ctx, q.client, s)...)
		}
		p.warnIfStopped(s)
	}

	unchanged := &holdfast.Precondition{Kind: k.Number, ID: r.ID, Test: &holdfast.Precondition_Exists{Exists: false}}
	if planned.Before != nil {
		unchanged.Test = &holdfast.Precondition_Version{Version: planned.Before.GetMeta().Version.Index}
	}
	p.run = q.transaction([]*holdfast.Precondition{unchanged}, &holdfast.Operation{Op: &holdfast.Operation_Restore{Restore: r}})
	return p, nil
}

// nameReturn sets the title, the note and the command of a restore or a rollback.
func (p *plan) nameReturn(k *kinds.Kind, r *holdfast.Restore, planned *past.Restoration) {
	name, arg := k.Name(planned.After), r.ID // another object may have had the name of a removed one since
	if planned.Before != nil {
		name = k.Name(planned.Before)
		arg = name
	}

	switch number := decimal(r.Number); {
	case r.Rollback && r.Number != 0:
		p.Title, p.args = fmt.Sprintf("Roll %s back to v%s", name, number), []string{"service", "rollback", arg, "--to", number}
	case r.Rollback:
		p.Title, p.args = "Roll "+name+" back", []string{"service", "rollback", arg}
		p.Note = "The service returns to the spec from before its update."
	case r.Number != 0:
		p.Title, p.args = fmt.Sprintf("Restore %s %s as in v%s", k.Noun, name, number), []string{k.Noun, "restore", arg, "--version", number}
	default:
		p.Title, p.args = fmt.Sprintf("Restore %s %s", k.Noun, name), []string{k.Noun, "restore", arg}
	}
	if r.Number == 0 && planned.Number != 0 {
		p.Note = fmt.Sprintf("The %s returns to v%d.", k.Noun, planned.Number)
	}
}

// restoredFields returns a plan that shows what a restore changes.
func restoredFields(ctx context.Context, q *request, k *kinds.Kind, r *holdfast.Restore, planned *past.Restoration) (*plan, error) {
	before, _ := planned.Before.(*api.Service)
	after, isService := planned.After.(*api.Service)
	switch {
	case planned.Before == nil:
		added := &holdfast.ObjectDiff{Kind: k.Number, Name: k.Name(planned.After), Action: holdfast.Action_ACTION_CREATE}
		contents, err := contentsOf(q, after)
		return &plan{Seen: "removed", Diffs: diffsOf([]*holdfast.ObjectDiff{added}), Contents: contents}, err
	case isService:
		next := *before
		next.Spec = after.Spec
		return editPlan(q, k, before, &next)
	}

	// Only the managers can compare the data of secrets.
	meta := planned.Before.GetMeta()
	then, err := readVersion(ctx, q, k, r.ID, cmp.Or(r.Number, meta.Generation-1))
	if err != nil {
		return nil, err
	}
	request := &holdfast.DiffRequest{Kind: k.Number, ID: r.ID, From: meta.Version.Index, To: then.Object.Value().GetMeta().SpecVersion.Index}
	differences, err := q.client.Diff(ctx, request)
	if err != nil {
		return nil, err
	}
	past.DropStatus(request, differences)
	return &plan{Seen: decimal(meta.SpecVersion.Index), Diffs: diffsOf(differences.Objects)}, nil
}

// contentsOf lists the settings of a service, such as its image, variables and mounts. s may be nil.
func contentsOf(q *request, s *api.Service) ([]past.FieldLine, error) {
	if s == nil {
		return nil, nil
	}

	// With a container on both sides, each of its fields gets a line of its own.
	blank := &api.Service{Spec: api.ServiceSpec{Annotations: api.Annotations{Name: s.Spec.Annotations.Name}}}
	blank.Spec.Task.Runtime = &api.TaskSpec_Container{Container: &api.ContainerSpec{}}
	p, err := editPlan(q, kinds.Service(), blank, &api.Service{Spec: s.Spec})
	if err != nil || len(p.Diffs) == 0 {
		return nil, err
	}
	return p.Diffs[0].Lines, nil
}

func readVersion(ctx context.Context, q *request, k *kinds.Kind, id string, number uint64) (*holdfast.Version, error) {
	for v, err := range q.client.History(ctx, &holdfast.HistoryRequest{Kind: k.Number, ID: id, Timeline: &holdfast.Timeline{}}) {
		if err != nil || v.Number == number {
			return v, err
		}
	}
	return nil, errkind.New(errkind.NotFound, "has no version %d, or it is no longer kept", number).On(k.Noun, id)
}
