package stackapi

import (
	"cmp"
	"context"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/server/query"
	"holdfast/manager/state/store"
)

// hintStage is the hint for secrets and configs that do not fit into one transaction.
const hintStage = "stage them in several calls"

// Stage stores secrets and configs for a later Deploy, and returns the IDs of their objects. Data that is stored already
// is not stored again.
func (s *Server) Stage(ctx context.Context, r *holdfast.StageRequest) (*holdfast.StageResponse, error) {
	if err := checkStackName(r.Name); err != nil {
		return nil, err
	}
	if err := rights.Of(ctx).CheckStack(r.Name); err != nil {
		return nil, err
	}
	if len(r.Secrets)+len(r.Configs) == 0 {
		return nil, errkind.Field("secrets", "is empty, and so is configs").On("stack", r.Name)
	}
	secretItems, secretErr := secrets().newWantedData(r.Name, r.Secrets, nil, nil)
	configItems, configErr := configs().newWantedData(r.Name, r.Configs, nil, nil)
	if err := cmp.Or(secretErr, configErr); err != nil {
		return nil, err
	}
	var resp *holdfast.StageResponse
	stageAll := func(tx store.ReadTx, staged uint64) (err error) {
		resp = &holdfast.StageResponse{}
		if resp.Secrets, err = secrets().stage(tx, r.Name, secretItems, staged); err != nil {
			return err
		}
		resp.Configs, err = configs().stage(tx, r.Name, configItems, staged)
		return err
	}
	result, err := s.store.Update(ctx, func(tx *store.Tx) error { return stageAll(tx, 0) })
	if err != nil {
		return nil, withHint(err, r.Name, hintStage)
	}
	if result.Replayed {
		past, err := query.AtOrAfter(s.store, result.Revision)
		if err != nil {
			return nil, err
		}
		if err := stageAll(past, result.Revision); err != nil {
			return nil, err
		}
	}
	resp.Revision = result.Revision
	return resp, nil
}

// stage finds or creates the items of one kind, and returns the IDs of their objects. It does not update names and
// labels, which the deployment does. If tx is a view of the past, an earlier call has staged the items, at the revision
// staged; then stage creates nothing.
func (k kind[T, S]) stage(tx store.ReadTx, stack string, want wanted[S], staged uint64) (map[string]string, error) {
	var zero T
	stored, ids := k.storedData(tx, stack), map[string]string{}
	for i := range want.items {
		it := &want.items[i]
		o := k.findEqual(stored, it)
		if o == zero {
			now, writable := tx.(*store.Tx)
			if !writable {
				e := errkind.New(errkind.OutOfRange, "was staged before, at revision %d, and does not exist anymore", staged)
				e.Seen, e.Now = staged, tx.Revision()
				return nil, e.On(k.table.Noun(), it.name).WithHint("stage it with a new request ID")
			}
			name := objectName(it.name)
			if k.named(tx, name) != zero { // it is in use until the deployment
				name = rules.SpareName(now, k.table, name, now.NewID())
			}
			var err error
			if o, err = k.createData(now, it, name); err != nil {
				return nil, err
			}
		}
		ids[it.name] = o.GetID()
	}
	return ids, nil
}
