package leader

import (
	"context"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/manager/rules"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// Roles stores the present values of node.role for the engines that have joined before the cluster's format could store them.
type Roles struct {
	Store Members
}

// Name implements Task.
func (Roles) Name() string { return "store the roles of the engines" }

// Kinds implements Task.
func (Roles) Kinds() []holdfast.Kind { return []holdfast.Kind{holdfast.Kind_KIND_CLUSTER} }

// Signal implements Task.
func (Roles) Signal() <-chan struct{} { return nil }

// Run implements Task.
func (r Roles) Run(ctx context.Context, _ Changes) (time.Duration, error) {
	const perTransaction = 16 // a node's description can have 64 KiB
	root := r.Store.Root()
	if store.FormatOf(root) < store.FormatRoles {
		return 0, nil
	}
	var ids []string
	for o := range store.Nodes.After(root, "") {
		if n, _ := o.(*api.Node); rules.LacksConstraintRole(n) {
			ids = append(ids, n.ID)
		}
	}
	ctx = state.WithRequest(ctx, state.Request{Caller: Caller, Message: "the cluster format now stores the value of node.role"})
	for part := range slices.Chunk(ids, perTransaction) {
		if _, err := r.Store.Update(ctx, func(tx *store.Tx) error { return decideRoles(tx, part) }); err != nil {
			return 0, err
		}
	}
	return 0, nil
}

func decideRoles(tx *store.Tx, ids []string) error {
	for _, id := range ids {
		n := store.Nodes.Get(tx, id).Copy()
		if n == nil || !rules.LacksConstraintRole(n) {
			continue
		}
		if err := rules.DecideConstraintRole(tx, n); err != nil {
			return err
		}
		if _, err := store.Nodes.Update(tx, n); err != nil {
			return err
		}
	}
	return nil
}
