package convert

import (
	"cmp"
	"math"

	"github.com/gogo/protobuf/types"
	"github.com/moby/moby/api/types/swarm"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/errcode"
)

// Task shows a task.
func Task(t *api.Task) swarm.Task {
	out := TaskWithoutSpec(t)
	out.Spec = showTaskSpec(&t.Spec)
	return out
}

// TaskSpec shows the spec of a task.
func TaskSpec(t *api.TaskSpec) swarm.TaskSpec { return showTaskSpec(t) }

// TaskWithoutSpec shows a task with an empty spec.
func TaskWithoutSpec(t *api.Task) swarm.Task {
	out := swarm.Task{
		ID: t.ID, Meta: showMeta(&t.Meta), Annotations: showAnnotations(t.Annotations),
		ServiceID: t.ServiceID, Slot: int(min(t.Slot, math.MaxInt)), NodeID: t.NodeID, DesiredState: word[swarm.TaskState](t.DesiredState),
		Status: swarm.TaskStatus{
			Timestamp: orZero(showTime(cmp.Or(t.Status.Timestamp, t.Meta.CreatedAt))), // only an engine's report has a time
			State:     word[swarm.TaskState](t.Status.State), Message: t.Status.Message, Err: t.Status.Err, PortStatus: swarm.PortStatus{Ports: each(t.Status.PortStatus.GetPorts(), showPort)},
		},
		NetworksAttachments: each(t.Networks, showAttachment), GenericResources: each(t.AssignedGenericResources, showGeneric),
	}
	if c := t.Status.GetContainer(); c != nil {
		out.Status.ContainerStatus = &swarm.ContainerStatus{ContainerID: c.ContainerID, PID: int(c.PID), ExitCode: int(c.ExitCode)}
	}
	if t.JobIteration != nil {
		out.JobIteration = &swarm.Version{Index: t.JobIteration.Index}
	}
	for _, v := range t.Volumes {
		out.Volumes = append(out.Volumes, swarm.VolumeAttachment{ID: v.GetID(), Source: v.GetSource(), Target: v.GetTarget()})
	}
	return out
}

func showTaskSpec(t *api.TaskSpec) swarm.TaskSpec {
	out := swarm.TaskSpec{
		Resources: showRequirements(t.Resources, t.GetContainer().GetPidsLimit()), RestartPolicy: showRestart(t.Restart),
		Placement: showPlacement(t.Placement), Networks: each(t.Networks, showAttachmentConfig),
		LogDriver: showDriver(t.LogDriver), ForceUpdate: t.ForceUpdate,
	}
	switch r := t.Runtime.(type) {
	case *api.TaskSpec_Attachment:
		out.Runtime = swarm.RuntimeNetworkAttachment
		out.NetworkAttachmentSpec = &swarm.NetworkAttachmentSpec{ContainerID: r.Attachment.GetContainerID()}
	case *api.TaskSpec_Generic:
		out.Runtime = swarm.RuntimeType(r.Generic.GetKind())
	default: // clients read the container without a nil check
		out.ContainerSpec = showContainer(cmp.Or(t.GetContainer(), &api.ContainerSpec{}))
	}
	return out
}

func (r *reader) taskSpec(at string, t *swarm.TaskSpec) api.TaskSpec {
	const hint = "give the service a ContainerSpec with an image"
	switch {
	case t.Runtime == swarm.RuntimePlugin || t.PluginSpec != nil:
		r.fail(errkind.Field(at+".Runtime", "plugins cannot be run as services").WithHint("install the plugin on each node: docker plugin install"))
	case t.Runtime != "" && t.Runtime != swarm.RuntimeContainer:
		r.fail(errcode.Unsupported.At(at+".Runtime", t.Runtime).WithHint("use container"))
	case t.NetworkAttachmentSpec != nil:
		r.fail(errkind.Field(at+".NetworkAttachmentSpec", "cannot be set for a service").WithHint(hint))
	case t.ContainerSpec == nil:
		r.fail(errcode.Missing.At(at + ".ContainerSpec").WithHint(hint))
	}
	c := r.container(at+".ContainerSpec", cmp.Or(t.ContainerSpec, &swarm.ContainerSpec{}))
	c.PidsLimit = orZero(orZero(t.Resources).Limits).Pids
	return api.TaskSpec{
		Runtime: &api.TaskSpec_Container{Container: c}, Resources: r.requirements(at+".Resources", t.Resources),
		Restart: r.restart(at+".RestartPolicy", t.RestartPolicy), Placement: readPlacement(t.Placement),
		Networks: each(t.Networks, readAttachmentConfig), LogDriver: readAnyDriver(t.LogDriver), ForceUpdate: t.ForceUpdate,
	}
}

func showRequirements(q *api.ResourceRequirements, pids int64) *swarm.ResourceRequirements {
	if q == nil && pids == 0 {
		return nil
	}
	out := &swarm.ResourceRequirements{
		Reservations: showResources(q.GetReservations()), SwapBytes: showInt(q.GetSwapBytes()), MemorySwappiness: showInt(q.GetMemorySwappiness()),
	}
	if l := q.GetLimits(); l != nil || pids != 0 {
		out.Limits = &swarm.Limit{NanoCPUs: l.GetNanoCPUs(), MemoryBytes: l.GetMemoryBytes(), Pids: pids}
	}
	return out
}

func (r *reader) requirements(at string, q *swarm.ResourceRequirements) *api.ResourceRequirements {
	if q == nil {
		return nil
	}
	out := &api.ResourceRequirements{SwapBytes: readInt(q.SwapBytes), MemorySwappiness: readInt(q.MemorySwappiness)}
	if l := q.Limits; l != nil {
		out.Limits = &api.Resources{NanoCPUs: l.NanoCPUs, MemoryBytes: l.MemoryBytes}
	}
	if s := q.Reservations; s != nil {
		out.Reservations = &api.Resources{
			NanoCPUs: s.NanoCPUs, MemoryBytes: s.MemoryBytes, Generic: eachAt(at+".Reservations.GenericResources", s.GenericResources, r.generic),
		}
	}
	return out
}

func showInt(n *types.Int64Value) *int64 {
	if n == nil {
		return nil
	}
	return new(n.Value)
}

func readInt(n *int64) *types.Int64Value {
	if n == nil {
		return nil
	}
	return &types.Int64Value{Value: *n}
}

func showResources(s *api.Resources) *swarm.Resources {
	if s == nil {
		return nil
	}
	return &swarm.Resources{NanoCPUs: s.NanoCPUs, MemoryBytes: s.MemoryBytes, GenericResources: each(s.Generic, showGeneric)}
}

func showGeneric(g *api.GenericResource) (out swarm.GenericResource) {
	if n := g.GetNamedResourceSpec(); n != nil {
		out.NamedResourceSpec = &swarm.NamedGenericResource{Kind: n.Kind, Value: n.Value}
	}
	if d := g.GetDiscreteResourceSpec(); d != nil {
		out.DiscreteResourceSpec = &swarm.DiscreteGenericResource{Kind: d.Kind, Value: d.Value}
	}
	return out
}

func (r *reader) generic(at string, g swarm.GenericResource) *api.GenericResource {
	out := &api.GenericResource{}
	r.atMostOne(at, "of NamedResourceSpec and DiscreteResourceSpec", g.NamedResourceSpec != nil, g.DiscreteResourceSpec != nil)
	if n := g.NamedResourceSpec; n != nil {
		out.Resource = &api.GenericResource_NamedResourceSpec{NamedResourceSpec: &api.NamedGenericResource{Kind: n.Kind, Value: n.Value}}
	}
	if d := g.DiscreteResourceSpec; d != nil {
		out.Resource = &api.GenericResource_DiscreteResourceSpec{DiscreteResourceSpec: &api.DiscreteGenericResource{Kind: d.Kind, Value: d.Value}}
	}
	return out
}

func showRestart(p *api.RestartPolicy) *swarm.RestartPolicy {
	if p == nil {
		return nil
	}
	return &swarm.RestartPolicy{
		Condition: word[swarm.RestartPolicyCondition](p.Condition),
		Delay:     showDuration(p.Delay), MaxAttempts: new(p.MaxAttempts), Window: showDuration(p.Window),
	}
}

func (r *reader) restart(at string, p *swarm.RestartPolicy) *api.RestartPolicy {
	if p == nil {
		return nil
	}
	return &api.RestartPolicy{
		Condition: choose[api.RestartPolicy_RestartCondition](r, at+".Condition", cmp.Or(p.Condition, swarm.RestartPolicyConditionAny)),
		Delay:     readDuration(p.Delay), MaxAttempts: orZero(p.MaxAttempts), Window: readDuration(p.Window),
	}
}

func showPlacement(p *api.Placement) *swarm.Placement {
	if p == nil {
		return nil
	}
	out := &swarm.Placement{Constraints: p.Constraints, MaxReplicas: p.MaxReplicas, Platforms: each(p.Platforms, showPlatform)}
	for _, preference := range p.Preferences {
		spread := &swarm.SpreadOver{SpreadDescriptor: preference.GetSpread().GetSpreadDescriptor()}
		out.Preferences = append(out.Preferences, swarm.PlacementPreference{Spread: spread})
	}
	return out
}

func readPlacement(p *swarm.Placement) *api.Placement {
	if p == nil {
		return nil
	}
	out := &api.Placement{Constraints: p.Constraints, MaxReplicas: p.MaxReplicas}
	for _, preference := range p.Preferences {
		if preference.Spread != nil {
			spread := &api.SpreadOver{SpreadDescriptor: preference.Spread.SpreadDescriptor}
			out.Preferences = append(out.Preferences, &api.PlacementPreference{Preference: &api.PlacementPreference_Spread{Spread: spread}})
		}
	}
	for _, platform := range p.Platforms {
		out.Platforms = append(out.Platforms, &api.Platform{Architecture: platform.Architecture, Os: platform.OS})
	}
	return out
}

func showPlatform(p *api.Platform) swarm.Platform {
	return swarm.Platform{Architecture: p.GetArchitecture(), OS: p.GetOs()}
}
