package docker

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/convert"
	"holdfast/internal/model/kinds"
)

// Status has the numbers of a service's tasks.
type Status = api.ListServiceStatusesResponse_ServiceStatus

// Tasks returns the placeholders for tasks. name and node return the names of a task and of its node. Unless whole is set, long values are cut.
func Tasks(now time.Time, whole bool, name, node func(*api.Task) string) List[*api.Task] {
	return List[*api.Task]{
		table: "{{.ID}}\t{{.Name}}\t{{.Image}}\t{{.Node}}\t{{.DesiredState}}\t{{.CurrentState}}\t{{.Error}}\t{{.Ports}}",
		fields: []field[*api.Task]{
			{"ID", "ID", func(t *api.Task) any { return ShortID(t.ID, whole) }},
			{"Name", "NAME", func(t *api.Task) any { return name(t) }},
			{"Image", "IMAGE", func(t *api.Task) any { return Image(&t.Spec, whole) }},
			{"Node", "NODE", func(t *api.Task) any { return node(t) }},
			{"DesiredState", "DESIRED STATE", func(t *api.Task) any { return word(t.DesiredState) }},
			{"CurrentState", "CURRENT STATE", func(t *api.Task) any {
				return word(t.Status.State) + " " + strings.ToLower(ago(cmp.Or(t.Status.Timestamp, t.Meta.CreatedAt), now))
			}},
			{"Error", "ERROR", func(t *api.Task) any { return taskError(t.Status.Err, whole) }},
			{"Ports", "PORTS", func(t *api.Task) any { return TaskPorts(t) }},
		},
	}
}

// Nodes returns the placeholders for the nodes of a cluster. isSelf gives the value of .Self.
func Nodes(cluster *api.Cluster, isSelf func(*api.Node) bool) List[*api.Node] {
	return List[*api.Node]{
		table: `{{.ID}} {{if .Self}}*{{else}} {{end}}\t{{.Hostname}}\t{{.Status}}\t{{.Availability}}\t{{.ManagerStatus}}\t{{.EngineVersion}}`,
		fields: []field[*api.Node]{
			{"ID", "ID", func(n *api.Node) any { return n.ID }},
			{"Self", "", func(n *api.Node) any { return isSelf(n) }},
			{"Hostname", "HOSTNAME", func(n *api.Node) any { return n.Description.GetHostname() }},
			{"Status", "STATUS", func(n *api.Node) any { return word(n.Status.State) }},
			{"Availability", "AVAILABILITY", func(n *api.Node) any { return word(n.Spec.Availability) }},
			{"ManagerStatus", "MANAGER STATUS", func(n *api.Node) any { return managerStatus(n.ManagerStatus) }},
			{"EngineVersion", "ENGINE VERSION", func(n *api.Node) any { return n.Description.GetEngine().GetEngineVersion() }},
			{"TLSStatus", "TLS STATUS", func(n *api.Node) any {
				return tlsStatus(convert.Node(n, cluster).Description.TLSInfo.TrustRoot, cluster)
			}},
		},
	}
}

// Networks returns the placeholders for networks. Unless whole is set, IDs are cut.
func Networks(whole bool) List[*api.Network] {
	return List[*api.Network]{
		table:  "{{.ID}}\t{{.Name}}\t{{.Driver}}\t{{.Scope}}",
		labels: func(n *api.Network) map[string]string { return n.Spec.Annotations.Labels },
		fields: []field[*api.Network]{
			{"ID", "NETWORK ID", func(n *api.Network) any { return ShortID(n.ID, whole) }},
			{"Name", "NAME", func(n *api.Network) any { return n.Spec.Annotations.Name }},
			{"Driver", "DRIVER", func(n *api.Network) any { return NetworkDriver(n) }},
			{"Scope", "SCOPE", func(*api.Network) any { return "swarm" }},
			{"IPv4", "IPV4", func(*api.Network) any { return "true" }},
			{"IPv6", "IPV6", func(n *api.Network) any { return strconv.FormatBool(n.Spec.Ipv6Enabled) }},
			{"Internal", "INTERNAL", func(n *api.Network) any { return strconv.FormatBool(n.Spec.Internal) }},
			{"Labels", "LABELS", func(n *api.Network) any { return display.Labels(n.Spec.Annotations.Labels) }},
			{"CreatedAt", "CREATED AT", func(n *api.Network) any { return timeOf(n.Meta.CreatedAt).String() }},
		},
	}
}

// Configs returns the placeholders for configs.
func Configs(now time.Time) List[*api.Config] { return data[*api.Config](now) }

// Secrets returns the placeholders for secrets.
func Secrets(now time.Time) List[*api.Secret] {
	l := data[*api.Secret](now)
	l.table = "{{.ID}}\t{{.Name}}\t{{.Driver}}\t{{.CreatedAt}}\t{{.UpdatedAt}}"
	l.fields = append(l.fields, field[*api.Secret]{"Driver", "DRIVER", func(s *api.Secret) any { return s.Spec.Driver.GetName() }})
	return l
}

func data[T kinds.Object](now time.Time) List[T] {
	return List[T]{
		table:  "{{.ID}}\t{{.Name}}\t{{.CreatedAt}}\t{{.UpdatedAt}}",
		labels: func(o T) map[string]string { return o.Annotated().Labels },
		fields: []field[T]{
			{"ID", "ID", func(o T) any { return o.GetID() }},
			{"Name", "NAME", func(o T) any { return o.Annotated().Name }},
			{"CreatedAt", "CREATED", func(o T) any { return ago(o.GetMeta().CreatedAt, now) }},
			{"UpdatedAt", "UPDATED", func(o T) any { return ago(o.GetMeta().UpdatedAt, now) }},
			{"Labels", "LABELS", func(o T) any { return display.Labels(o.Annotated().Labels) }},
		},
	}
}

// Stacks returns the placeholders for stacks.
func Stacks() List[*holdfast.Stack] {
	return List[*holdfast.Stack]{
		table: "{{.Name}}\t{{.Services}}",
		fields: []field[*holdfast.Stack]{
			{"Name", "NAME", func(s *holdfast.Stack) any { return s.Name }},
			{"Services", "SERVICES", func(s *holdfast.Stack) any { return strconv.FormatUint(s.Services, 10) }},
		},
	}
}
