package placement

import (
	"cmp"
	"fmt"
	"slices"

	"holdfast/api"
	"holdfast/internal/model/orchestration/constraint"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// The types of plugins, as engines report them.
const volumePlugin, logPlugin, networkPlugin = "Volume", "Log", "Network"

// ingress stands for the ID of the ingress network, which may not exist yet.
const ingress = ""

// version is a service with one of its specs.
type version struct {
	service string
	spec    uint64
}

func versionOf(t *api.Task) version { return version{t.ServiceID, t.SpecVersion.GetIndex()} }

// demand is what a task asks of a node.
type demand struct {
	version
	placement   *api.Placement
	constraints constraint.Set
	unmet       []refusal // for each of the constraints
	plugins     []plugin
	settings    []task.NewerSetting // those that an engine must know
	amounts     []amount
	networks    []string
	attached    []*api.Network              // those that its spec names
	avoids      map[string]*api.NodeRefusal // by the IDs of the nodes on which it must not start afresh
	volumes     *volumeNeed                 // set during the turn of a task with cluster volumes
	// shape is the same for demands that the same nodes refuse, also between services, apart from nodes with a leftover.
	shape string
}

type plugin struct{ kind, name string }

// demandOf returns the demand of a task. It gets its ports and networks when it is assigned.
func (v *view) demandOf(s *api.Service, t *api.Task) *demand {
	s = task.ServiceFor(s, t)
	p, ports := t.Spec.Placement, s.Spec.Endpoint.GetPorts()
	d := &demand{version: versionOf(t), placement: p, constraints: constraint.ParseSet(p.GetConstraints()), amounts: amountsOf(&t.Spec, ports)}
	d.unmet = unmetConstraints(p.GetConstraints())
	d.settings = task.EssentialSettings(&t.Spec)
	needs := func(kind, name, builtIn string) {
		if name != "" && name != builtIn {
			d.plugins = append(d.plugins, plugin{kind, name})
		}
	}
	for _, m := range t.Spec.GetContainer().GetMounts() {
		if m.GetType() == api.Mount_VOLUME {
			needs(volumePlugin, m.GetVolumeOptions().GetDriverConfig().GetName(), "local")
		}
	}
	needs(logPlugin, cmp.Or(t.LogDriver, t.Spec.LogDriver, v.logDriver).GetName(), "none")
	if slices.ContainsFunc(ports, func(p *api.PortConfig) bool { return p.GetPublishMode() == api.PortConfig_INGRESS }) {
		d.networks = append(d.networks, ingress)
		needs(networkPlugin, "overlay", "")
	}
	attached := s.Spec.Task.Networks
	if len(attached) == 0 {
		attached = s.Spec.Networks // the older form
	}
	for _, a := range attached {
		d.networks = append(d.networks, a.GetTarget())
		if n := store.Networks.Get(v.tx, a.GetTarget()); n != nil {
			d.attached = append(d.attached, n)
			needs(networkPlugin, cmp.Or(n.DriverState, n.Spec.DriverConfig).GetName(), "")
		}
	}
	d.shape = fmt.Sprintf("%q %v %q %v %v", p.GetConstraints(), p.GetPlatforms(), d.plugins, d.settings, d.amounts)
	if p.GetMaxReplicas() > 0 {
		d.shape += fmt.Sprint(s.ID, " ", p.MaxReplicas)
	}
	return d
}

// on returns the claim of a task that is to come to a node.
func (d *demand) on(h *host) claim {
	return claim{host: h, service: d.service, amounts: d.amounts, stays: true}
}
