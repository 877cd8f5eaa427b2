package rules

import (
	"holdfast/api"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// CheckStored returns the error that the spec of a stored object would get if it were written now. It finds what a migration has
// brought in, among the kinds whose whole spec is checked again by each update: services and the cluster.
func CheckStored(tx store.ReadTx, o state.Object) error {
	switch o := o.(type) {
	case *api.Service:
		return checkServiceSpec(tx, o.ID, o.Spec.Copy())
	case *api.Cluster:
		return checkClusterSpec(&o.Spec)
	}
	return nil
}
