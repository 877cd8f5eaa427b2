package engines

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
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
			lock := func(context.Context, any) (any, error) {
				f.write(func(tx *store.Tx) {
					c := store.Clusters.Get(tx, clusterID).Copy()
					c.Spec.EncryptionConfig.AutoLockManagers, c.UnlockKeys = true, []*api.EncryptionKey{{Key: []byte("key")}}
					c.UnshownUnlockKey = &api.UnshownUnlockKey{}
					must(store.Clusters.Update(tx, c))
				})
				return &api.UpdateClusterResponse{}, nil
			}
			began := time.Now()
			must(Calls{Store: f.loop.Store, ClusterID: clusterID, Feeder: f.feeder}.Unary(t.Context(), &api.UpdateClusterRequest{}, nil, lock))
			hasKey := len(must(f.engine.cluster(t.Context())).UnlockKeys) == 1
			if took := time.Since(began); hasKey == stuck || took > answerTimeout+time.Second {
				t.Errorf("after %v, an engine has the key: %v; it is stuck: %v", took, hasKey, stuck)
			}
		})
	}
}
