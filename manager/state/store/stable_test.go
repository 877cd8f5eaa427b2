package store_test

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// Managers of different releases run side by side. So for the same transactions in a released format, each build must make the same log
// entries, and arrive at the same snapshots and state hashes. The limits are small, so that every part of the store has to forget things.
func TestSameBytesForSameTransactions(t *testing.T) {
	for format, want := range map[uint32]string{
		2: "f2714bdd362bd5ea5bda1e06d47e12ba2c4a2c53af8a07c8cc7d6a0ae4266583",
		6: "4d26f22ea1fc716e9880d6de9eb5762343e0d9704c7a39ac4c9c3e76549dcced",
		7: "5a4fd2745dd00ce51590f34ebb1ae4f9ef0d1949d2460b284323d45d1c5dac24",
	} {
		o := store.Options{ClusterID: "c", MaxRequests: 50, MaxLog: 400, UnpackedLogBytes: 16 << 10}
		m := storetest.NewLeader(t, "m", o).Auto(true)
		random, digest := rand.New(rand.NewPCG(1, 2)), sha256.New()

		for step := range 3000 {
			_, revision := m.Store.Position()
			request := state.Request{ID: fmt.Sprintf("%d.%016x", revision, step), Caller: "jane", Message: "step"}
			_, err := m.Store.Update(state.WithRequest(t.Context(), request), func(tx *store.Tx) error {
				if step == 0 {
					return createSmallCluster(tx, format)
				}
				return changeAtRandom(tx, random)
			})
			if err != nil && !errkind.Is(err, errkind.Limit) {
				t.Fatal(err)
			}

			if step%700 == 699 {
				if _, err := m.Store.Compact(t.Context(), revision-100); err != nil {
					t.Fatal(err)
				}
			}
			if step%100 == 99 {
				digest.Write(fmt.Appendf(nil, "%x %x", m.Store.Status().Hash, storetest.Save(t, m.Store.Image()).Records))
			}
		}
		for _, entry := range m.Log() {
			digest.Write(entry.Data)
		}

		if got := fmt.Sprintf("%x", digest.Sum(nil)); got != want {
			t.Errorf("the entries and snapshots of format %d have the digest %s, want %s", format, got, want)
		}
	}
}

// firstFormatWithLimits is the first format whose writers had a quota, and recorded times to live.
const firstFormatWithLimits = 4

func createSmallCluster(tx *store.Tx, format uint32) error {
	quota := &api.ResourceQuota{Bytes: 12 << 10}
	if format < firstFormatWithLimits {
		quota = nil
	}
	_, err := store.Clusters.Create(tx, &api.Cluster{ID: "c", Format: format, Spec: api.ClusterSpec{
		Annotations:   api.Annotations{Name: "c"},
		History:       api.HistoryConfig{Versions: 4, VersionBytes: 3000, Removed: types.DurationProto(time.Second)},
		ResourceQuota: quota,
	}})
	return err
}

// changeAtRandom creates, changes or removes a config or a resource.
func changeAtRandom(tx *store.Tx, random *rand.Rand) error {
	id, data := fmt.Sprint("o", random.IntN(40)), []byte(strings.Repeat("x", random.IntN(200)))
	name := api.Annotations{Name: fmt.Sprint(id, "-", random.IntN(3))}

	table, o := store.Configs.AnyTable, state.Object(&api.Config{ID: id, Spec: api.ConfigSpec{Annotations: name, Data: data}})
	if random.IntN(2) == 0 {
		kind := fmt.Sprint("kind", random.IntN(3))
		table, o = store.Resources.AnyTable, &api.Resource{ID: id, Annotations: name, Kind: kind, Payload: &types.Any{Value: data}}
	}

	old := table.Get(tx, id)
	if old == nil {
		_, err := table.Create(tx, o)
		return err
	}

	switch random.IntN(8) {
	case 0:
		table.Purge(tx, id)
		fallthrough
	case 1, 2:
		_, err := table.Delete(tx, id)
		return err
	case 3:
		if r, ok := old.(*api.Resource); ok {
			if left := time.Duration(random.IntN(60)) * time.Second; store.FormatOf(tx) >= firstFormatWithLimits {
				tx.SetTimeLeft(r, left)
			}
		}
		return nil
	}
	o.SetMeta(old.GetMeta())
	_, err := table.Update(tx, o)
	return err
}
