package specwarn

import (
	"fmt"
	"iter"
	"net"
	"slices"
	"strconv"
	"strings"

	"holdfast/api"
	"holdfast/internal/model/kinds"
	"holdfast/internal/orchestration/constraint"
)

// newerSetting is a setting that engines ignore before a major version.
type newerSetting struct {
	name  string
	since int
	isSet bool
}

// newerSettings returns the settings of a task that Engine 20.10 does not know.
func newerSettings(t *api.TaskSpec) []newerSetting {
	c, p := t.GetContainer(), t.GetContainer().GetPrivileges()
	inMount := func(isSet func(*api.Mount) bool) bool { return slices.ContainsFunc(c.GetMounts(), isSet) }
	return slices.DeleteFunc([]newerSetting{
		{"the seccomp profile", 25, p.GetSeccomp().GetMode() != api.Privileges_SeccompOpts_DEFAULT},
		{"the AppArmor mode", 25, p.GetApparmor().GetMode() != api.Privileges_AppArmorOpts_DEFAULT},
		{"no-new-privileges", 25, p.GetNoNewPrivileges()},
		{"the start interval of the health check", 25, c.GetHealthcheck().GetStartInterval().Size() > 0},
		{"a recursively read-only bind mount", 25, inMount(func(m *api.Mount) bool { return m.GetBindOptions().GetReadonlyforcerecursive() })},
		{"the subpath of a volume", 26, inMount(func(m *api.Mount) bool { return m.GetVolumeOptions().GetSubpath() != "" })},
		{"the OOM score adjustment", 27, c.GetOomScoreAdj() != 0},
		{"the options of a tmpfs mount", 27, inMount(func(m *api.Mount) bool {
			return !slices.Contains([]string{"", "null", "[]"}, m.GetTmpfsOptions().GetOptions()) // engines store a list as JSON
		})},
		{"the swap limit", 29, t.Resources.GetSwapBytes() != nil},
		{"the memory swappiness", 29, t.Resources.GetMemorySwappiness() != nil && t.Resources.MemorySwappiness.Value >= 0},
	}, func(s newerSetting) bool { return !s.isSet })
}

// Engines warns about settings that an engine on which the service may run is too old to know. It reads the nodes only for a service
// with such a setting, and says nothing if that fails.
func Engines(spec *api.ServiceSpec, nodes iter.Seq2[*api.Node, error]) (all []string) {
	settings := newerSettings(&spec.Task)
	if len(settings) == 0 {
		return nil
	}
	engines, err := matchingEngines(spec, nodes)
	if err != nil {
		return nil
	}
	for _, s := range settings {
		var tooOld []string
		for _, n := range engines {
			major, _, _ := strings.Cut(n.Description.GetEngine().GetEngineVersion(), ".")
			if number, err := strconv.Atoi(major); err == nil && number < s.since {
				tooOld = append(tooOld, n.Description.GetHostname())
			}
		}
		if len(tooOld) == 0 {
			continue
		}
		where := slices.Min(tooOld)
		if len(tooOld) > 1 {
			where += fmt.Sprintf(" and %d more", len(tooOld)-1)
		}
		all = append(all, fmt.Sprintf("%s has no effect before Engine %d; upgrade the node %s, or add a constraint", s.name, s.since, where))
	}
	return all
}

// matchingEngines returns the engines that are not down, and meet the constraints of a service.
func matchingEngines(spec *api.ServiceSpec, nodes iter.Seq2[*api.Node, error]) ([]*api.Node, error) {
	engines, managers, err := readEngines(nodes)
	constraints := constraint.ParseSet(spec.Task.Placement.GetConstraints())
	return slices.DeleteFunc(engines, func(n *api.Node) bool {
		return n.Status.State == api.NodeStatus_DOWN || !constraints.Matches(constraint.WithRole(n, managers))
	}), err
}

// readEngines returns the nodes that run tasks, and the addresses of the managers.
func readEngines(nodes iter.Seq2[*api.Node, error]) (engines []*api.Node, managers map[string]bool, _ error) {
	managers = map[string]bool{}
	for n, err := range nodes {
		if err != nil {
			return nil, nil, err
		}
		if host, _, err := net.SplitHostPort(n.ManagerStatus.GetAddr()); err == nil {
			managers[host] = true
		}
		if kinds.IsWorker(n) {
			engines = append(engines, n)
		}
	}
	return engines, managers, nil
}
