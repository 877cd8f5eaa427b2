// Package locktext describes an unlock key that nobody has retrieved yet, for ctl and the web UI.
package locktext

import "holdfast/api"

// Pending says what protects the managers while nobody has retrieved the newest unlock key.
type Pending string

// The values of holdfast.StatusResponse.UnlockKeyPending.
const (
	None      Pending = ""
	Unlocked  Pending = "unlocked"
	FormerKey Pending = "former-key"
)

// Of returns the state of a cluster's unlock key. c may be nil.
func Of(c *api.Cluster) Pending {
	switch unshown := c.GetUnshownUnlockKey(); {
	case unshown == nil, c.GetHandBack().GetIndex() != 0: // Docker has got the key that was in force
		return None
	case len(unshown.Former) == 0:
		return Unlocked
	}
	return FormerKey
}

// Problem returns a sentence for the operator, or "" if there is nothing to do.
func (p Pending) Problem() string {
	switch p {
	case None:
		return ""
	case Unlocked:
		return "autolock is enabled, but the managers stay unlocked until you retrieve the unlock key: ctl cluster unlock-key"
	}
	return "the unlock key was replaced, but the former key keeps working until you retrieve the new one: ctl cluster unlock-key"
}
