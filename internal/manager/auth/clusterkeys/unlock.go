package clusterkeys

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/manager/state/store"
)

// maxUnlockKeys is how many unlock keys a cluster keeps: the present one, and those with which managers may still be locked
// that were off when the key was replaced.
const maxUnlockKeys = 20

// UnlockKeys returns the key with which managers encrypt their data keys now, or nil if they do not, and the older keys.
func UnlockKeys(c *api.Cluster) (current []byte, older [][]byte) {
	for _, k := range c.UnlockKeys {
		older = append(older, k.Key)
	}
	if !c.Spec.EncryptionConfig.AutoLockManagers || len(older) == 0 {
		return nil, older
	}
	return older[0], older[1:]
}

// Locks returns the keys with which managers encrypt their data keys; each of the two opens them. A key that no person has got must not
// be the only one, since it is lost if all managers stop. So the former key stays valid until then, and without one there is no lock yet.
func Locks(c *api.Cluster) (key, former []byte) {
	key, _ = UnlockKeys(c)
	switch unshown := c.UnshownUnlockKey; {
	case key == nil || unshown == nil:
		return key, nil
	case len(unshown.Former) == 0:
		return nil, nil
	default:
		return key, unshown.Former
	}
}

// KeyInForce returns the one unlock key that a person is known to have, or nil if managers are not locked.
func KeyInForce(c *api.Cluster) []byte {
	key, former := Locks(c)
	if former != nil {
		return former
	}
	return key
}

// ConfirmUnlockKey records that a person has got the key with a SHA-256, unless that was replaced since.
func ConfirmUnlockKey(tx *store.Tx, c *api.Cluster, digest []byte) error {
	key, _ := UnlockKeys(c)
	if sum := sha256.Sum256(key); c.UnshownUnlockKey == nil || subtle.ConstantTimeCompare(sum[:], digest) != 1 {
		return nil
	}
	c = c.Copy()
	c.UnshownUnlockKey = nil
	_, err := store.Clusters.Update(tx, c)
	return err
}

// SetAutoLock replaces the unlock key, if the cluster's settings have changed so that there must be a new one, or if it is asked
// for.
func SetAutoLock(tx *store.Tx, c *api.Cluster, wasLocked, asked bool) error {
	locked := c.Spec.EncryptionConfig.AutoLockManagers
	switch {
	case asked && !locked:
		e := errkind.New(errkind.Refused, "autolock is not enabled, so there is no unlock key").
			WithHint("enable it with: ctl cluster update --autolock")
		e.Field = "rotation.manager_unlock_key"
		return e
	case !locked:
		c.UnshownUnlockKey = nil
	case asked || !wasLocked:
		RenewUnlockKey(tx, c, wasLocked)
	}
	return nil
}

// RenewUnlockKey gives a cluster a new unlock key.
func RenewUnlockKey(tx *store.Tx, c *api.Cluster, wasLocked bool) {
	if c.UnshownUnlockKey == nil {
		c.UnshownUnlockKey = &api.UnshownUnlockKey{}
		if wasLocked {
			c.UnshownUnlockKey.Former, _ = UnlockKeys(c)
		}
	}
	k := &api.EncryptionKey{Subsystem: string(ca.Manager), Key: make([]byte, ca.UnlockKeySize)}
	rand.Read(k.Key)
	all := append([]*api.EncryptionKey{k}, c.UnlockKeys...)
	c.UnlockKeys = all[:min(len(all), maxUnlockKeys)]
}
