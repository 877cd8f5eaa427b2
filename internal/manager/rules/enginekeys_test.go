package rules_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/auth/clusterkeys"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state/store"
)

// keyring is how an engine takes the keys of one message after another. It tells keys apart by their numbers. Of the keys that are new or
// gone in a message, only the last of each kind changes what it can decrypt, and it overlooks some that are gone.
type keyring struct {
	known   []*api.EncryptionKey
	usable  map[uint64]string
	primary uint64
}

const gossip = "networking:gossip"

func (r *keyring) take(keys []*api.EncryptionKey) {
	in := func(list []*api.EncryptionKey, k *api.EncryptionKey) bool {
		return slices.ContainsFunc(list, func(o *api.EncryptionKey) bool { return o.LamportTime == k.LamportTime })
	}
	var added, gone *api.EncryptionKey
	for i := 0; i < len(r.known); i++ { // the key that fills a gap is not looked at
		if k, last := r.known[i], len(r.known)-1; !in(keys, k) {
			if r.known[i], r.known = r.known[last], r.known[:last]; k.Subsystem == gossip {
				gone = k
			}
		}
	}
	for _, k := range keys {
		if in(r.known, k) {
			continue
		}
		if r.known = append(r.known, k); k.Subsystem == gossip {
			added = k
		}
	}
	if added != nil {
		r.usable[added.LamportTime] = string(added.Key)
	}
	slices.SortFunc(r.known, func(a, b *api.EncryptionKey) int { return cmp.Compare(a.LamportTime, b.LamportTime) })
	second := slices.DeleteFunc(slices.Clone(r.known), func(k *api.EncryptionKey) bool { return k.Subsystem != gossip })[1]
	if r.usable[second.LamportTime] != "" {
		r.primary = second.LamportTime
	}
	delete(r.usable, gone.GetLamportTime())
}

func startedWith(c *api.Cluster) *keyring {
	r := &keyring{usable: map[uint64]string{}}
	for _, k := range c.NetworkBootstrapKeys {
		r.usable[k.LamportTime] = string(k.Key)
	}
	r.take(c.NetworkBootstrapKeys)
	return r
}

// However many keys were made after a backup, and however late an engine returns, it ends up with the keys of an engine that starts anew.
func TestEnginesGetKeysAfterRestore(t *testing.T) {
	for lost := range 6 {
		for late := range 5 {
			now, c := time.Unix(1_800_000_000, 0), &api.Cluster{}
			renew := func() {
				now = now.Add(12 * time.Hour)
				if err := clusterkeys.RenewEngineKeys(c, now); err != nil {
					t.Fatal(err)
				}
			}
			renew()
			backup := c.Copy()
			for range lost {
				renew()
			}
			engine, used := startedWith(c), c.EncryptionKeyLamportClock
			c, err := rules.Refound(backup, store.NextIncarnation(now, 0), api.Refounding{At: store.Timestamp(now)})
			if err != nil {
				t.Fatal(err)
			}
			checkFollows(t, fmt.Sprintf("%d renewals lost, back after %d", lost, late), engine, c, late, used)
		}
	}
}

// checkFollows lets an engine return after some renewals, and checks it then and after each later one. used is the last lost number.
func checkFollows(t *testing.T, name string, engine *keyring, c *api.Cluster, late int, used uint64) {
	t.Helper()
	if steps := clusterkeys.EngineKeySteps(c); steps == nil && late > 1 {
		return // it has missed keys as it would have without a restore
	}
	for i := range late + 4 {
		if i == late {
			for _, step := range clusterkeys.EngineKeySteps(c) {
				engine.take(step)
			}
		}
		if i >= late {
			engine.take(c.NetworkBootstrapKeys)
			keys := clusterkeys.GossipKeys(c)
			missing := slices.ContainsFunc(keys, func(k []byte) bool {
				return !slices.Contains(slices.Collect(maps.Values(engine.usable)), string(k))
			})
			if missing || engine.usable[engine.primary] != string(keys[0]) {
				t.Errorf("%s: after %d renewals, a key is missing (%v), or it encrypts with the wrong one", name, i, missing)
			}
		}
		if err := clusterkeys.RenewEngineKeys(c, time.Now()); err != nil || c.NetworkBootstrapKeys[2].LamportTime <= used {
			t.Errorf("%s: number %d is used again, %v", name, c.NetworkBootstrapKeys[2].LamportTime, err)
		}
	}
}
