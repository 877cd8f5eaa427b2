package leader_test

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/auth/clusterkeys"
	"holdfast/internal/manager/leader"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// A cluster has three keys of each kind. Twice a day the oldest goes and a new one comes, whoever leads then, and the member that
// encrypts with the next key has had it for 12 hours.
func TestEngineKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := storetest.NewLeader(t, "m", store.Options{Clock: time.Now}).Auto(true)
		if _, err := s.Store.Update(t.Context(), func(tx *store.Tx) error {
			_, err := store.Clusters.Create(tx, &api.Cluster{ID: "c"})
			return err
		}); err != nil {
			t.Fatal(err)
		}
		keys := leader.EngineKeys{Store: s.Store, ClusterID: "c", Clock: time.Now}
		stop := start(t, s.Store, keys)
		var before [][]byte
		check := func(when string, newest uint64) {
			t.Helper()
			synctest.Wait()
			c := store.Clusters.Get(s.Store.Root(), "c")
			of, times := map[string]int{}, map[uint64]bool{}
			for _, k := range c.NetworkBootstrapKeys {
				of[k.Subsystem]++
				times[k.LamportTime] = true
				if len(k.Key) != 16 || k.Algorithm != api.EncryptionKey_AES_128_GCM {
					t.Errorf("%s: a key has %d bytes, for algorithm %v", when, len(k.Key), k.Algorithm)
				}
			}
			if of["networking:gossip"] != 3 || of["networking:ipsec"] != 3 || len(times) != 6 || !times[newest] || c.EncryptionKeyLamportClock != newest {
				t.Errorf("%s: the keys are of %v, made at %v; the clock is %d", when, of, times, c.EncryptionKeyLamportClock)
			}
			now := clusterkeys.GossipKeys(c)
			if before != nil && (!bytes.Equal(now[0], before[2]) || !bytes.Equal(now[1], before[0])) {
				t.Errorf("%s: the primary is not the key that was the newest before", when)
			}
			before = now
		}
		check("at first", 6)
		time.Sleep(12*time.Hour - time.Minute)
		stop()
		before = nil
		defer start(t, s.Store, keys)()
		check("after a change of the leader", 6)
		time.Sleep(time.Minute)
		check("after 12 hours", 8)
		time.Sleep(12 * time.Hour)
		check("after a day", 10)
	})
}
