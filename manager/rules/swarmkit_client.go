package rules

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
	keep(&spec.Schedule, stored.Schedule)
	keep(&spec.NodeLoss, stored.NodeLoss)
	keep(&spec.Rebalance, stored.Rebalance)
	keep(&spec.StartDeadline, stored.StartDeadline)
	keep(&spec.Sticky, stored.Sticky)
	keep(&spec.RestartMaxDelay, stored.RestartMaxDelay)
	spec.Update = withOwnRolloutFields(stored.Update, spec.Update)
	spec.Rollback = withOwnRolloutFields(stored.Rollback, spec.Rollback)
}

// withOwnRolloutFields returns an update or rollback config that a client has sent, with the stored fields of ours. Both may be nil.
func withOwnRolloutFields(stored, sent *api.UpdateConfig) *api.UpdateConfig {
	if stored.GetProgressDeadline() == nil && stored.GetCanary() == 0 && stored.GetPromoteAfter() == nil {
		return sent
	}
	kept := *cmp.Or(sent, &api.UpdateConfig{Parallelism: 1})
	keep(&kept.ProgressDeadline, stored.ProgressDeadline)
	keep(&kept.Canary, stored.Canary)
	keep(&kept.PromoteAfter, stored.PromoteAfter)
	return &kept
}

// keepOwnNodeFields leaves the drain to storedDrain, which keeps it for as long as the node stays drained.
func keepOwnNodeFields(stored, spec *api.NodeSpec) { keep(&spec.ListenPort, stored.ListenPort) }

func keepOwnClusterFields(stored, spec *api.ClusterSpec) {
	keep(&spec.Controllers, stored.Controllers)
	keep(&spec.HoldFormat, stored.HoldFormat)
	keep(&spec.AutoReplace, stored.AutoReplace)
	keep(&spec.DisableExec, stored.DisableExec)
	keep(&spec.ResourceQuota, stored.ResourceQuota)
	keep(&spec.Orchestration.MaxTasks, stored.Orchestration.MaxTasks)
	keep(&spec.History.Revisions, stored.History.Revisions)
	keep(&spec.History.Bytes, stored.History.Bytes)
	keep(&spec.History.Age, stored.History.Age)
	keep(&spec.History.Versions, stored.History.Versions)
	keep(&spec.History.VersionBytes, stored.History.VersionBytes)
	keep(&spec.History.Removed, stored.History.Removed)
	keep(&spec.History.Recent, stored.History.Recent)
}

// keep gives a field its stored value if it is not set.
func keep[T comparable](field *T, stored T) { *field = cmp.Or(*field, stored) }
