package httpapi

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/scope"
)

// fenceOf returns the precondition that a session has not ended. item stands for that session, and is nil if it is not known. As in Go's
// client, any change of its item ends a leadership.
func fenceOf(id string, item *api.Resource) *holdfast.Precondition {
	p := &holdfast.Precondition{Kind: resources, ID: id, SameIncarnation: true, Test: &holdfast.Precondition_Exists{Exists: true}}

	if strings.EqualFold(item.GetKind(), scope.LeaderKind) {
		p.Test = &holdfast.Precondition_Version{Version: item.Meta.CreatedVersion.Index}
	}
	return p
}

func isFence(p *holdfast.Precondition) bool { return p.SameIncarnation }

// completeFences returns a copy of a client's preconditions, in which each fence fits the item of its session.
func completeFences(ctx context.Context, given []*holdfast.Precondition, from source) ([]*holdfast.Precondition, error) {
	all := slices.Clone(given)
	for i, p := range all {
		if !isFence(p) {
			continue
		}

		item, err := from.session(ctx, p.ID)
		if err != nil {
			return nil, err
		}
		all[i] = fenceOf(p.ID, item)
	}
	return all, nil
}

// addFence adds the fence that a write implies.
func (p *plan) addFence(ctx context.Context, owner int, from source) error {
	// The store checks a session only when an item joins it. A later write that names the session must not vanish with it either.
	id := p.writes[owner].sessionID()
	if id == "" || slices.ContainsFunc(p.request.Preconditions, func(fence *holdfast.Precondition) bool { return fence.ID == id }) {
		return nil
	}
	item, err := from.session(ctx, id)
	p.request.Preconditions, p.fenced = append(p.request.Preconditions, fenceOf(id, item)), append(p.fenced, owner)
	return err
}

// explainFence returns the failure of a fence in the client's terms, and any other error as it is. The store would advise to try again.
func (p *plan) explainFence(err error) error {
	e, ok := errors.AsType[*errkind.Error](err)
	if !ok || e.Kind != errkind.OutOfSequence {
		return err
	}
	var position int
	if n, _ := fmt.Sscanf(e.Field, "preconditions[%d]", &position); n == 0 {
		return err
	}

	switch added := position - len(p.preconditions); {
	case added >= 0 && added < len(p.fenced):
		owner := p.fenced[added]
		ended := errEnded(p.writes[owner].sessionID())
		ended.Kind = errkind.Refused
		return about(ended, p.writes[owner].target, strings.TrimPrefix(p.path(owner)+".session", "."))
	case added < 0 && isFence(p.preconditions[position]):
		ended := errEnded(p.preconditions[position].ID)
		ended.Kind, ended.Field = errkind.OutOfSequence, e.Field
		return ended
	}
	return err
}
