package clusterstate

import "holdfast/api"

// PendingKey says what protects the managers while nobody has retrieved the newest unlock key.
type PendingKey string

// The values of holdfast.StatusResponse.UnlockKeyPending.
const (
	NoKeyPending PendingKey = ""
	Unlocked     PendingKey = "unlocked"
	FormerKey    PendingKey = "former-key"
)

// PendingKeyOf returns the state of a cluster's unlock key. c may be nil.
func PendingKeyOf(c *api.Cluster) PendingKey {
	switch unshown := c.GetUnshownUnlockKey(); {
	case unshown == nil, c.GetHandBack().GetIndex() != 0: // Docker has got the key that was in force
		return NoKeyPending
	case len(unshown.Former) == 0:
		return Unlocked
	}
	return FormerKey
}

// Problem returns a sentence for the operator, or "" if there is nothing to do.
func (p PendingKey) Problem() string {
	switch p {
	case NoKeyPending:
		return ""
	case Unlocked:
		return "autolock is enabled, but the managers stay unlocked until you retrieve the unlock key: ctl cluster unlock-key"
	}
	return "the unlock key was replaced, but the former key keeps working until you retrieve the new one: ctl cluster unlock-key"
}
