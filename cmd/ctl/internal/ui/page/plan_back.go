package page

import (
	"context"
	"fmt"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/cmd/ctl/internal/volumecheck"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
)

// planRestore plans to give an object an earlier version, or to bring it back.
func planRestore(ctx context.Context, q *request, action string) (*plan, error) {
	k, version, err := askedVersion(ctx, q, action)
	if err != nil {
		return nil, err
	}
	then := version.Object.Value()
	id, name, number := then.GetID(), k.Name(then), decimal(version.Number)
	p := &plan{Back: address("changes", "kind", k.Noun, "id", id)}
	unchanged := &holdfast.Precondition{Kind: k.Number, ID: id, Test: &holdfast.Precondition_Exists{Exists: false}}
	found, err := q.client.Objects().Get(ctx, &holdfast.GetRequest{Kind: k.Number, ID: id})
	removed := errkind.Is(err, errkind.NotFound)
	arg := id // another object may have had the name since
	switch {
	case removed:
		action, p.Seen = "restore", "removed"
		p.Diffs = diffsOf([]*holdfast.ObjectDiff{{Kind: k.Number, Name: name, Action: holdfast.Action_ACTION_CREATE}})
	case err != nil:
		return nil, err
	default:
		now := found.Object.Value()
		meta := now.GetMeta()
		name, arg, p.Seen = k.Name(now), k.Name(now), decimal(meta.SpecVersion.Index)
		unchanged.Test = &holdfast.Precondition_Version{Version: meta.Version.Index}
		r := &holdfast.DiffRequest{Kind: k.Number, ID: id, From: meta.Version.Index, To: then.GetMeta().SpecVersion.Index}
		differences, err := q.client.Diff(ctx, r)
		if err != nil {
			return nil, err
		}
		past.DropStatus(r, differences)
		p.Diffs = diffsOf(differences.Objects)
	}
	p.Title, p.args = fmt.Sprintf("Restore %s %s as in v%s", k.Noun, name, number), []string{k.Noun, "restore", arg, "--version", number}
	if action == "rollback" {
		p.Title, p.args = fmt.Sprintf("Roll %s back to v%s", name, number), []string{"service", "rollback", arg, "--to", number}
	}
	if version.Outcome.GetResult() == api.VersionRecord_FAILED {
		p.Warning = fmt.Sprintf("Version %s failed when it was last deployed: %s", number, version.Outcome.Reason)
	} else if version.Outcome.GetNeverPromoted() || version.Outcome.GetAwaitsPromotion() {
		p.Warning = fmt.Sprintf("The canaries of version %s were never promoted. All tasks will get it.", number)
	}
	if s := version.Object.GetService(); s != nil {
		p.Back = address("service", "name", k.Name(then))
		if p.AboutData, err = replacedVolumes(ctx, q, s); err != nil {
			return nil, err
		}
	}
	p.run = func(ctx context.Context) error {
		r := &holdfast.Restore{Kind: k.Number, ID: id, Number: version.Number, Rollback: action == "rollback"}
		return q.transact(ctx, []*holdfast.Precondition{unchanged}, &holdfast.Operation{Op: &holdfast.Operation_Restore{Restore: r}})
	}
	return p, nil
}

// replacedVolumes describes the volumes of a service that an earlier version of it would replace.
func replacedVolumes(ctx context.Context, q *request, earlier *api.Service) ([]string, error) {
	present, err := command.FindAs[*api.Service](ctx, q.client, kinds.Service(), holdfast.Selector{IDs: []string{earlier.ID}})
	if len(present) == 0 {
		return nil, err
	}
	return volumecheck.Replaced(&present[0].Spec, &earlier.Spec), err
}

// planUndoService plans a rollback that names no version, as "ctl service rollback" does. The managers choose its target.
func planUndoService(ctx context.Context, q *request) (*plan, error) {
	s, err := resolve[*api.Service](ctx, q, kinds.Service(), "id")
	if err != nil {
		return nil, err
	}

	restore := &holdfast.Restore{Kind: holdfast.Kind_KIND_SERVICE, ID: s.ID, Rollback: true}
	rollback := &holdfast.Operation{Op: &holdfast.Operation_Restore{Restore: restore}}
	dryRun := &holdfast.Operation{Op: &holdfast.Operation_DryRun{DryRun: &holdfast.DryRun{}}}
	planned, err := q.client.Objects().Txn(ctx, &holdfast.TxnRequest{Operations: []*holdfast.Operation{rollback, dryRun}})
	if err != nil {
		return nil, err
	}

	after, next := planned.Objects[0].GetService(), *s
	next.Spec = after.GetSpec()
	p, err := editPlan(q, kinds.Service(), s, &next)
	if err != nil {
		return nil, err
	}

	name := s.Spec.Annotations.Name
	p.Title, p.args = "Roll "+name+" back", []string{"service", "rollback", name}
	p.Back = address("service", "name", name)
	p.Caveats = planned.Warnings

	number, err := past.RestoredNumber(ctx, q.client, restore, after)
	if err != nil {
		return nil, err
	}
	p.Note = "The service returns to the spec from before its update."
	if number != 0 {
		p.Note = fmt.Sprintf("The service returns to v%d.", number)
	}
	p.Seen += " " + decimal(number) // an outcome can change the target without a new spec

	unchanged := &holdfast.Precondition{Kind: restore.Kind, ID: s.ID, Test: &holdfast.Precondition_Version{Version: s.Meta.Version.Index}}
	p.run = func(ctx context.Context) error { return q.transact(ctx, []*holdfast.Precondition{unchanged}, rollback) }
	p.AboutData = volumecheck.Replaced(&s.Spec, &next.Spec)
	return p, nil
}

// askedVersion returns the version that the parameters kind, id and version name.
func askedVersion(ctx context.Context, q *request, action string) (*kinds.Kind, *holdfast.Version, error) {
	noun := q.form.Get("kind")
	if action == "rollback" {
		noun = "service"
	}
	k, err := command.KindNamed(noun)
	if err != nil || !slices.Contains(restorable(), noun) {
		return nil, nil, errkind.Field("kind", "%q cannot be restored", noun)
	}
	id, err := q.required("id")
	if err != nil {
		return nil, nil, err
	}
	number, err := q.number("version")
	if err != nil {
		return nil, nil, err
	}
	v, err := readVersion(ctx, q, k, id, number)
	return k, v, err
}

func readVersion(ctx context.Context, q *request, k *kinds.Kind, id string, number uint64) (*holdfast.Version, error) {
	for v, err := range q.client.History(ctx, &holdfast.HistoryRequest{Kind: k.Number, ID: id, Timeline: &holdfast.Timeline{}}) {
		if err != nil || v.Number == number {
			return v, err
		}
	}
	return nil, errkind.New(errkind.NotFound, "has no version %d, or it is no longer kept", number).On(k.Noun, id)
}
