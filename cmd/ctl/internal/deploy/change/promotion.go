package change

import (
	"context"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
)

// HeldIn returns the services of a stack whose updates await a promotion. It fails if there is none.
func HeldIn(ctx context.Context, c *client.Client, stack string) ([]*api.Service, error) {
	all, err := command.FindAs[*api.Service](ctx, c, kinds.Service(), holdfast.Selector{Labels: map[string]string{kinds.StackLabel: stack}})
	if err != nil {
		return nil, err
	}
	held := slices.DeleteFunc(all, func(s *api.Service) bool { return !progress.AwaitsPromotion(s.UpdateStatus) })
	if len(held) == 0 {
		return nil, errkind.New(errkind.Refused, "no update is held at the canary stage").On("stack", stack).
			WithHint("to see its services: ctl stack services %s", stack)
	}
	return held, nil
}

// PromoteAll promotes the updates of services in one transaction. It fails if a service has changed since it was read, because its canary
// may just have failed.
func PromoteAll(ctx context.Context, c *client.Client, held []*api.Service) error {
	request := &holdfast.TxnRequest{KeysOnly: true}
	for _, s := range held {
		promoted := s.Copy()
		if err := Promote(promoted); err != nil {
			return err
		}
		update := &holdfast.Update{Object: &holdfast.Object{Target: &holdfast.Object_Service{Service: promoted}}}
		request.Operations = append(request.Operations, &holdfast.Operation{Op: &holdfast.Operation_Update{Update: update}})
	}
	_, err := c.Objects().Txn(ctx, request)
	return err
}
