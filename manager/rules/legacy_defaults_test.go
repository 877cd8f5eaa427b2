package rules_test

import (
	"testing"

	"holdfast/api"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/rules"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

func TestClearingLetsNewerDataWin(t *testing.T) {
	s := storetest.New(t)
	_, err := s.Update(t.Context(), func(tx *store.Tx) error {
		c, err := store.Clusters.Create(tx, &api.Cluster{ID: "c", Format: store.Format, FirstHomeWinsUntil: 10})
		if err != nil {
			return err
		}
		old, err := store.Services.Create(tx, &api.Service{Spec: api.ServiceSpec{Annotations: api.Annotations{Name: "db"}}})
		if err != nil {
			return err
		}
		cleared, err := rules.ClearLegacyDefaults(tx, old.ID)
		if !servicespec.FirstHomeWins(c, old) || servicespec.FirstHomeWins(c, cleared) {
			t.Errorf("before: %v; afterwards: %v", old, cleared)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
