package olderclient

import (
	"cmp"

	"holdfast/api"
)

// A client of SwarmKit's, such as swarmctl, drops all of Holdfast's fields when it sends a spec back. The functions in this file give each
// of these fields its stored value, unless the caller has set it. spec must be a shallow copy of the caller's.

func keepOwnServiceFields(stored, spec *api.ServiceSpec) {
	if len(spec.DependsOn) == 0 {
		spec.DependsOn = stored.DependsOn
	}
	Keep(&spec.Schedule, stored.Schedule)
	Keep(&spec.NodeLoss, stored.NodeLoss)
	Keep(&spec.Rebalance, stored.Rebalance)
	Keep(&spec.StartDeadline, stored.StartDeadline)
	Keep(&spec.Sticky, stored.Sticky)
	Keep(&spec.RestartMaxDelay, stored.RestartMaxDelay)
	spec.Update = withOwnRolloutFields(stored.Update, spec.Update)
	spec.Rollback = withOwnRolloutFields(stored.Rollback, spec.Rollback)
}

// withOwnRolloutFields returns an update or rollback config that a client has sent, with the stored fields of ours. Both may be nil.
func withOwnRolloutFields(stored, sent *api.UpdateConfig) *api.UpdateConfig {
	if stored.GetProgressDeadline() == nil && stored.GetCanary() == 0 && stored.GetPromoteAfter() == nil {
		return sent
	}
	kept := *cmp.Or(sent, &api.UpdateConfig{Parallelism: 1})
	Keep(&kept.ProgressDeadline, stored.ProgressDeadline)
	Keep(&kept.Canary, stored.Canary)
	Keep(&kept.PromoteAfter, stored.PromoteAfter)
	return &kept
}

// KeepOwnNodeFields leaves the drain to storedDrain, which keeps it for as long as the node stays drained.
func KeepOwnNodeFields(stored, spec *api.NodeSpec) { Keep(&spec.ListenPort, stored.ListenPort) }

// KeepOwnClusterFields gives the spec of a cluster the stored fields that SwarmKit does not have.
func KeepOwnClusterFields(stored, spec *api.ClusterSpec) {
	Keep(&spec.Controllers, stored.Controllers)
	Keep(&spec.HoldFormat, stored.HoldFormat)
	Keep(&spec.AutoReplace, stored.AutoReplace)
	Keep(&spec.DisableExec, stored.DisableExec)
	Keep(&spec.ResourceQuota, stored.ResourceQuota)
	Keep(&spec.Orchestration.MaxTasks, stored.Orchestration.MaxTasks)
	Keep(&spec.History.Revisions, stored.History.Revisions)
	Keep(&spec.History.Bytes, stored.History.Bytes)
	Keep(&spec.History.Age, stored.History.Age)
	Keep(&spec.History.Versions, stored.History.Versions)
	Keep(&spec.History.VersionBytes, stored.History.VersionBytes)
	Keep(&spec.History.Removed, stored.History.Removed)
	Keep(&spec.History.Recent, stored.History.Recent)
}

// Keep gives a field its stored value if it is not set.
func Keep[T comparable](field *T, stored T) { *field = cmp.Or(*field, stored) }
