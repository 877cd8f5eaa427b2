package specwarn

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/model/orchestration/servicelabel"
)

// droppedByEngines returns the warnings about what every engine leaves out when it turns a task into a container.
func droppedByEngines(s *api.ServiceSpec) (all []string) {
	c := s.Task.GetContainer()
	for _, line := range c.GetHosts() {
		if words := strings.Fields(line); len(words) > 2 {
			all = append(all, fmt.Sprintf("the host entry %q has no effect after its first name: give each name its own entry", line))
		}
	}
	for _, m := range c.GetMounts() {
		// Without the label, such a mount is read-only or refused.
		if m.GetType() == api.Mount_CLUSTER && m.Readonly && servicelabel.IsShared(s, &s.Task, m) {
			all = append(all, fmt.Sprintf("engines do not mount the cluster volume %s read-only: "+
				"only its driver can prevent writes, if the volume has the sharing mode readonly", m.Source))
		}
	}
	var seen []*api.PortConfig
	for _, p := range s.Endpoint.GetPorts() {
		if p.GetPublishMode() != api.PortConfig_HOST {
			continue
		}
		if slices.ContainsFunc(seen, func(o *api.PortConfig) bool { return o.TargetPort == p.TargetPort && o.Protocol == p.Protocol }) {
			all = append(all, fmt.Sprintf("engines publish only the last host port for the target port %d: "+
				"publish the others in the mode ingress", p.TargetPort))
		}
		seen = append(seen, p)
	}
	return slices.Compact(all)
}
