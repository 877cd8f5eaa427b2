package store

import (
	"holdfast/api"
	"holdfast/internal/model/clusterstate"
)

// Earlier releases have exported these names. The store itself knows nothing of a hand-back: managers pass that rule in Options.Admit.

// HandedBack reports whether a cluster's state is Docker's now. c may be nil.
func HandedBack(c *api.Cluster) bool { return clusterstate.IsHandedBack(c) }

// ErrHandedBack returns the error with which a manager refuses a write after that.
func ErrHandedBack() error { return clusterstate.ErrHandedBack() }
