package peers

import (
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

func TestFreeAtRest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &Member{Store: storetest.NewLeader(t, "a", store.Options{}).Auto(true).Store}
		go m.FreeAtRest(t.Context()) //nolint:errcheck // it only ends with the context
		var ids []string
		// Readers get the same copy of an object for as long as the store keeps it decoded.
		isDecoded := func() bool {
			first := store.Configs.Get(m.Store.Root(), ids[0])
			return first == store.Configs.Get(m.Store.Root(), ids[0])
		}
		for range 10 {
			result, err := m.Store.Update(t.Context(), func(tx *store.Tx) error {
				_, err := store.Configs.Create(tx, &api.Config{})
				return err
			})
			if err != nil {
				t.Fatal(err)
			}
			ids = append(ids, result.IDs...)
			if time.Sleep(restInterval * 2 / 3); !isDecoded() {
				t.Fatal("a recent change was dropped while the writes went on")
			}
		}
		if time.Sleep(3 * restInterval); isDecoded() {
			t.Error("a change stays decoded at rest")
		}
	})
}
