package docker

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distribution/reference"
	"github.com/docker/go-units"
	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/convert"
)

// ShortID returns an ID as docker shortens it, unless whole is set.
func ShortID(id string, whole bool) string {
	if whole {
		return id
	}
	return id[:min(len(id), cli.ShortID)]
}

// word returns the value of an enum with a capital, such as "Running".
func word(v fmt.Stringer) string {
	w := display.Word(v)
	return strings.ToUpper(w[:1]) + w[1:]
}

func timeOf(t *types.Timestamp) time.Time {
	return time.Unix(t.GetSeconds(), int64(t.GetNanos())).UTC()
}

func ago(t *types.Timestamp, now time.Time) string {
	return units.HumanDuration(now.Sub(timeOf(t))) + " ago"
}

// NetworkDriver returns the driver of a network, also before it has been allocated.
func NetworkDriver(n *api.Network) string {
	return cmp.Or(n.DriverState.GetName(), n.Spec.DriverConfig.GetName(), "overlay")
}

// Image returns the image of a task. Unless whole is set, one with a tag loses its digest and the default registry.
func Image(s *api.TaskSpec, whole bool) string {
	full := s.GetContainer().GetImage()
	name, _, _ := strings.Cut(full, "@")
	ref, err := reference.ParseNormalizedNamed(name)
	if whole || err != nil || reference.IsNameOnly(ref) {
		return full
	}
	return reference.FamiliarString(ref)
}

// Replicas returns the running and desired tasks of a service, as docker counts them.
func Replicas(s *api.ServiceSpec, status *Status) string {
	text, done := fmt.Sprintf("%d/%d", status.GetRunningTasks(), status.GetDesiredTasks()), status.GetCompletedTasks()
	switch most := s.Task.Placement.GetMaxReplicas(); {
	case s.GetReplicatedJob() != nil:
		job := s.GetReplicatedJob() // Docker shows its concurrency also when nothing is left to do
		return fmt.Sprintf("%d/%d (%d/%d completed)", status.GetRunningTasks(), job.MaxConcurrent, done, job.TotalCompletions)
	case s.GetGlobalJob() != nil:
		return fmt.Sprintf("%s (%d/%d completed)", text, done, done+status.GetDesiredTasks())
	case s.GetReplicated() != nil && most > 0:
		return fmt.Sprintf("%s (max %d per node)", text, most)
	}
	return text
}

// IngressPorts returns the ports that all nodes publish. Neighbours become a range if their targets are neighbours, too, or the same.
func IngressPorts(all []*api.PortConfig) string {
	ports := slices.DeleteFunc(slices.Clone(all), func(p *api.PortConfig) bool { return p.PublishMode != api.PortConfig_INGRESS })
	slices.SortFunc(ports, func(a, b *api.PortConfig) int {
		return cmp.Or(cmp.Compare(a.Protocol.String(), b.Protocol.String()), cmp.Compare(a.PublishedPort, b.PublishedPort))
	})
	var ranges []string
	for len(ports) > 0 {
		n := max(run(ports, 0), run(ports, 1))
		ranges, ports = append(ranges, portRange(ports[0], ports[n-1])), ports[n:]
	}
	return strings.Join(ranges, ", ")
}

// run returns how many of the first ports follow each other, with targets that are step apart.
func run(ports []*api.PortConfig, step uint32) int {
	for i, p := range ports[1:] {
		if last := ports[i]; p.Protocol != last.Protocol || p.PublishedPort != last.PublishedPort+1 || p.TargetPort != last.TargetPort+step {
			return i + 1
		}
	}
	return len(ports)
}

func portRange(first, last *api.PortConfig) string {
	span := func(from, to uint32) string {
		if from == to {
			return fmt.Sprint(from)
		}
		return fmt.Sprintf("%d-%d", from, to)
	}
	published, target := span(first.PublishedPort, last.PublishedPort), span(first.TargetPort, last.TargetPort)
	return "*:" + published + "->" + target + "/" + display.Word(first.Protocol)
}

// TaskPorts returns the ports that a task publishes on its own node.
func TaskPorts(t *api.Task) string {
	var all []string
	for _, p := range t.Status.PortStatus.GetPorts() {
		all = append(all, portRange(p, p))
	}
	return strings.Join(all, ",")
}

func taskError(text string, whole bool) string {
	const longest = 30
	if text == "" {
		return ""
	}
	if !whole {
		text = cli.Cut(text, longest)
	}
	return `"` + text + `"`
}

func managerStatus(s *api.ManagerStatus) string {
	switch {
	case s == nil:
		return ""
	case s.Leader:
		return "Leader"
	}
	return word(s.Reachability)
}

func tlsStatus(trusted string, cluster *api.Cluster) string {
	switch {
	case trusted == "" || cluster == nil:
		return "Unknown"
	case trusted == convert.Swarm(cluster).TLSInfo.TrustRoot:
		return "Ready"
	}
	return "Needs Rotation"
}
