// Package quota bounds the number of tasks in a cluster.
package quota

import (
	"holdfast/api"
	"holdfast/manager/state/store"
)

// Default is the limit of a cluster that sets none.
const Default = 100_000

// Slots returns the number of slots up to which the reconciler may grow a service.
func Slots(_ store.ReadTx, _ *api.Service) uint64 { return Default }
