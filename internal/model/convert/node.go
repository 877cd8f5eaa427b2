package convert

import (
	"net"

	"github.com/moby/moby/api/types/swarm"

	"holdfast/api"
	"holdfast/internal/model/errcode"
)

// Node shows a node. cluster may be nil.
func Node(n *api.Node, cluster *api.Cluster) swarm.Node {
	out := swarm.Node{
		ID: n.ID, Meta: showMeta(&n.Meta), Description: showDescription(orZero(n.Description)),
		Spec: swarm.NodeSpec{
			Annotations: showAnnotations(n.Spec.Annotations),
			Role:        word[swarm.NodeRole](n.Spec.DesiredRole), Availability: word[swarm.NodeAvailability](n.Spec.Availability),
		},
		Status: swarm.NodeStatus{State: word[swarm.NodeState](n.Status.State), Message: n.Status.Message, Addr: n.Status.Addr},
	}
	if host, _, err := net.SplitHostPort(n.Status.Addr); err == nil {
		out.Status.Addr = host
	}
	if m := n.ManagerStatus; m != nil {
		out.ManagerStatus = &swarm.ManagerStatus{Leader: m.Leader, Reachability: word[swarm.Reachability](m.Reachability), Addr: m.Addr}
	}
	// Managers do not report whom they trust, and "docker swarm ca --rotate" waits until all nodes show the same as the cluster.
	if n.Description.GetTLSInfo() == nil && cluster != nil && cluster.RootCA.RootRotation == nil {
		out.Description.TLSInfo = showRoot(cluster.RootCA.CACert)
	}
	return out
}

func showDescription(d api.NodeDescription) swarm.NodeDescription {
	tls := orZero(d.TLSInfo)
	out := swarm.NodeDescription{
		Hostname: d.Hostname, Platform: showPlatform(d.Platform), Resources: orZero(showResources(d.Resources)),
		Engine:  swarm.EngineDescription{EngineVersion: d.Engine.GetEngineVersion(), Labels: d.Engine.GetLabels()},
		TLSInfo: swarm.TLSInfo{TrustRoot: string(tls.TrustRoot), CertIssuerSubject: tls.CertIssuerSubject, CertIssuerPublicKey: tls.CertIssuerPublicKey},
	}
	for _, p := range d.Engine.GetPlugins() {
		out.Engine.Plugins = append(out.Engine.Plugins, swarm.PluginDescription{Type: p.GetType(), Name: p.GetName()})
	}
	for _, c := range d.CSIInfo {
		info := swarm.NodeCSIInfo{PluginName: c.GetPluginName(), NodeID: c.GetNodeID(), MaxVolumesPerNode: c.GetMaxVolumesPerNode()}
		if t := c.GetAccessibleTopology(); t != nil {
			info.AccessibleTopology = &swarm.Topology{Segments: t.Segments}
		}
		out.CSIInfo = append(out.CSIInfo, info)
	}
	return out
}

// NodeSpec returns the stored spec with the name, labels, role and availability that a client asks for.
func NodeSpec(in *swarm.NodeSpec, stored *api.NodeSpec) (*api.NodeSpec, error) {
	const hint = "send the whole spec of the node"
	var r reader
	if in.Role == "" {
		r.fail(errcode.Empty.At("Role").WithHint(hint))
	}
	if in.Availability == "" {
		r.fail(errcode.Empty.At("Availability").WithHint(hint))
	}
	spec := stored.Copy()
	spec.Annotations.Name, spec.Annotations.Labels = in.Name, in.Labels
	spec.DesiredRole = choose[api.NodeRole](&r, "Role", in.Role)
	spec.Availability = choose[api.NodeSpec_Availability](&r, "Availability", in.Availability)
	if r.err != nil {
		return nil, r.err
	}
	return spec, nil
}
