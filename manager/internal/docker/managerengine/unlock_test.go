package managerengine

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/manager/state/store"
)

func TestAutolockWaitsForEngines(t *testing.T) {
	for _, stuck := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			f := newFed(t)
			f.lead(1)
			f.settles(1, 0)
			f.create("second") // the feed pauses after it
			synctest.Wait()
			f.engine.with(func() { f.engine.stuck = stuck })
			lock := func(unshown *api.UnshownUnlockKey) {
				f.write(func(tx *store.Tx) {
					c := store.Clusters.Get(tx, clusterID).Copy()
					c.Spec.EncryptionConfig.AutoLockManagers, c.UnlockKeys = true, []*api.EncryptionKey{{Key: []byte("key")}}
					c.UnshownUnlockKey = unshown
					must(store.Clusters.Update(tx, c))
				})
			}
			lock(&api.UnshownUnlockKey{})
			time.Sleep(time.Second)
			if len(must(f.engine.cluster(t.Context())).UnlockKeys) > 0 {
				t.Error("an engine has a key that nobody has seen")
			}
			confirm := func(context.Context, any) (any, error) {
				lock(nil)
				return &holdfast.ConfirmUnlockKeyResponse{}, nil
			}
			began := time.Now()
			must(Calls{Store: f.loop.Store, ClusterID: clusterID, Feeder: f.feeder}.
				Unary(t.Context(), &holdfast.ConfirmUnlockKeyRequest{}, nil, confirm))
			hasKey := len(must(f.engine.cluster(t.Context())).UnlockKeys) == 1
			if took := time.Since(began); hasKey == stuck || took > answerTimeout+time.Second {
				t.Errorf("after %v, an engine has the key: %v; it is stuck: %v", took, hasKey, stuck)
			}
		})
	}
}
