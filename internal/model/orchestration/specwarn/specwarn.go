// Package specwarn finds the parts of a service's or network's spec that are accepted, but do not do what they ask for. ctl and the Docker
// API show the same warnings.
package specwarn

import (
	"fmt"
	"slices"

	"holdfast/api"
	"holdfast/internal/model/orchestration/servicelabel"
)

// Service returns all warnings about a spec as the managers have stored it. old is the spec that it has replaced, or nil.
func Service(old, spec *api.ServiceSpec) (all []string) {
	add := func(format string, findings []servicelabel.Finding) {
		for _, f := range findings {
			all = append(all, fmt.Sprintf(format, f.Label, f.Why))
		}
	}
	add("label %s is ignored: %s", servicelabel.Ignored(spec))
	add("container label %s is ignored: %s", servicelabel.MisplacedBesideVolumes(spec.Task.GetContainer().GetLabels()))
	if old != nil {
		add("label %s %s", servicelabel.Overridden(old, spec))
	}
	return append(all, Fields(spec)...)
}

// Fields returns the warnings that are not about labels.
func Fields(s *api.ServiceSpec) (all []string) {
	warn := func(applies bool, text string) {
		if applies {
			all = append(all, text)
		}
	}
	global := s.GetGlobal() != nil || s.GetGlobalJob() != nil
	startFirst := s.Update.GetOrder() == api.UpdateConfig_START_FIRST || s.Rollback.GetOrder() == api.UpdateConfig_START_FIRST
	warn(s.NodeLoss.GetWait() && startFirst,
		"replace-after=never overrides the order start-first: each old task stops before its successor starts")
	warn(s.Rebalance && s.GetReplicated() == nil, "rebalance has no effect: only replicated services are rebalanced")
	warn(s.Rebalance && s.Sticky, "sticky overrides rebalance: no tasks will be moved")
	warn(s.Sticky && global, "sticky has no effect: global tasks never move to another node")
	warn(s.NodeLoss.GetDelay() != nil && s.GetGlobal() != nil, "replace-after has no effect: global tasks never move to another node")
	warn(slices.ContainsFunc(s.Task.GetContainer().GetMounts(), func(m *api.Mount) bool { return m.GetBindOptions().GetCreatemountpoint() }),
		"create_host_path has no effect: engines do not create the source of a service's bind mount, so create it on each node")
	warn(len(s.Task.ResourceReferences) > 0,
		"resource_references have no effect: engines receive only the secrets and configs of the container")
	return slices.Concat(all, senseless(s), droppedByEngines(s))
}
