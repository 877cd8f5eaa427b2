package rules

import (
	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// ClearLegacyDefaults gives a service the current defaults. It replaces no task.
func ClearLegacyDefaults(tx *store.Tx, id string) (*api.Service, error) {
	old, err := get(tx, store.Services, id)
	if err != nil {
		return nil, err
	}
	noun, name := store.Services.Noun(), old.Spec.Annotations.Name
	if err := checkFormat(tx, &api.UpdateServiceRequest{ClearLegacyDefaults: true}); err != nil {
		return nil, errkind.Naming(err, noun, name)
	}
	if servicespec.PredatesDefaults(store.ClusterOf(tx), old) { // the leader would set the record again
		return nil, errkind.New(errkind.Refused, "the leader is still recording which services have the legacy defaults").
			On(noun, name).WithHint("try again in a few seconds")
	}
	firstHomeWins := servicespec.FirstHomeWins(store.ClusterOf(tx), old)
	if !old.LegacyDefaults && !firstHomeWins {
		return old, nil
	}
	s := *old
	s.LegacyDefaults, s.CurrentDefaults = false, firstHomeWins
	return store.Services.Update(tx, &s)
}
