package clusterkeys

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/manager/state/store"
)

// The two kinds of keys that Docker Engines share.
const (
	gossipKeys  = "networking:gossip" // for what they tell each other, in which the managers take part
	trafficKeys = "networking:ipsec"  // for traffic between containers in encrypted networks
)

const (
	engineKeys    = 3 // of each kind; engines refuse any other number
	engineKeySize = 16
	engineKeyLife = 12 * time.Hour // until the next one is made
)

// RenewEngineKeys replaces the oldest of the engines' keys of each kind by a new one. It creates all keys if there are none.
func RenewEngineKeys(c *api.Cluster, now time.Time) error {
	at, err := types.TimestampProto(now)
	if err != nil {
		return err
	}
	if first := c.Refounding.GetFirstKeyNumber(); first != 0 { // the first ones are for EngineKeySteps
		c.EncryptionKeyLamportClock = max(c.EncryptionKeyLamportClock, first+2*leadInKeys)
	}
	var all []*api.EncryptionKey
	for _, kind := range []string{gossipKeys, trafficKeys} {
		keys := keysOf(c, kind)
		if len(keys) >= engineKeys {
			keys = keys[len(keys)-engineKeys+1:]
		}
		for len(keys) < engineKeys {
			c.EncryptionKeyLamportClock++ // engines tell all keys apart by this number
			k := &api.EncryptionKey{Subsystem: kind, Key: make([]byte, engineKeySize), LamportTime: c.EncryptionKeyLamportClock}
			rand.Read(k.Key)
			keys = append(keys, k)
		}
		all = append(all, keys...)
	}
	c.NetworkBootstrapKeys, c.NetworkKeysAt = all, at
	return nil
}

// EngineKeysDue returns the time until the engines' keys must be renewed: 0 if they are due.
func EngineKeysDue(c *api.Cluster, now time.Time) time.Duration {
	made, err := types.TimestampFromProto(c.NetworkKeysAt)
	if err != nil { // there are none
		return 0
	}
	if r := c.Refounding; r.GetKeysBehind() && made.Before(store.Time(r.At)) { // engines that do have these keys keep them for now
		made = store.Time(r.At)
	}
	return min(max(made.Add(engineKeyLife).Sub(now), 0), engineKeyLife)
}

// GossipKeys returns the keys of the engines' gossip. The first one encrypts: the second oldest, which all members have had for
// some time. It returns nil if there are no keys yet.
func GossipKeys(c *api.Cluster) [][]byte {
	var all [][]byte
	for _, k := range keysOf(c, gossipKeys) {
		all = append(all, k.Key)
	}
	if len(all) > 1 {
		all[0], all[1] = all[1], all[0]
	}
	return all
}

// keysOf returns the keys of a kind, the oldest first.
func keysOf(c *api.Cluster, kind string) []*api.EncryptionKey {
	keys := slices.DeleteFunc(slices.Clone(c.NetworkBootstrapKeys), func(k *api.EncryptionKey) bool { return k.Subsystem != kind })
	slices.SortFunc(keys, func(a, b *api.EncryptionKey) int { return cmp.Compare(a.LamportTime, b.LamportTime) })
	return keys
}

// leadInKeys is how many keys of each kind lead an engine back to the cluster's.
const leadInKeys = engineKeys - 1

// EngineKeySteps returns the sets of keys that an engine from an earlier incarnation must be sent before the cluster's own. An engine
// installs only the last new key of each kind in a message, so each step brings one.
func EngineKeySteps(c *api.Cluster) (steps [][]*api.EncryptionKey) {
	if !c.Refounding.GetKeysBehind() {
		return nil
	}
	number := c.Refounding.FirstKeyNumber
	steps = make([][]*api.EncryptionKey, leadInKeys)
	for _, kind := range []string{gossipKeys, trafficKeys} {
		var keys []*api.EncryptionKey
		for ; len(keys) < leadInKeys; number++ {
			secret := sha256.Sum256(binary.BigEndian.AppendUint64(slices.Clone(c.RootCA.CAKey), number)) // the same on all managers
			keys = append(keys, &api.EncryptionKey{Subsystem: kind, Key: secret[:engineKeySize], LamportTime: number})
		}
		keys = append(keys, keysOf(c, kind)...)
		if len(keys) != leadInKeys+engineKeys {
			return nil
		}
		for i := range steps {
			steps[i] = append(steps[i], keys[i:i+engineKeys]...)
		}
	}
	return steps
}
