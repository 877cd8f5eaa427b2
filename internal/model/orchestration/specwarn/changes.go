package specwarn

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
)

// Changes warns about the differences between two specs of a service that the update will not bring into effect. The managers could
// force them only by stopping all tasks, by removing a volume, or by restarting tasks that Swarm leaves alone.
//
// Both specs must name their networks in the same way. old may be nil. tasks are those of the service: they are read only after a change
// of the placement, and Changes says nothing about the placement if that fails.
func Changes(old, spec *api.ServiceSpec, tasks iter.Seq2[*api.Task, error]) []string {
	if old == nil {
		return nil
	}
	all := changedVolumeOptions(old, spec)
	keepsTasks := servicespec.SameWork(&old.Task, &spec.Task) && servicespec.SamePorts(old.Endpoint, spec.Endpoint)
	if !keepsTasks || servicespec.IsJob(spec) {
		return all
	}
	for _, stale := range changedPlacement(old, spec, tasks) {
		all = append(all, fmt.Sprintf("%s; to replace the tasks, run: ctl service update --force %s", stale, spec.Annotations.Name))
	}
	return all
}

// Aliases describes the changed aliases of a virtual IP that have no effect. An engine before 29.5 adds them to its DNS server with the
// first task of the service in a network, and removes those of the last task. It ignores the aliases of all tasks in between.
//
// The specs are as for Changes.
func Aliases(old, spec *api.ServiceSpec, nodes iter.Seq2[*api.Node, error]) (all []string) {
	if old == nil {
		return nil
	}
	keepsVirtualIP := old.Endpoint.GetMode() == api.EndpointSpec_VIP && spec.Endpoint.GetMode() == api.EndpointSpec_VIP
	if !keepsVirtualIP || !alwaysHasATask(old, spec) {
		return nil
	}
	var added, removed []string
	for _, network := range kinds.NetworksOf(spec) {
		if before, wasAttached := kinds.AliasesIn(old, network); wasAttached {
			now, _ := kinds.AliasesIn(spec, network)
			added, removed = append(added, without(now, before)...), append(removed, without(before, now)...)
		}
	}
	if len(added)+len(removed) == 0 || allFollowAliases(nodes) {
		return nil
	}

	for _, alias := range slices.Compact(slices.Sorted(slices.Values(added))) {
		all = append(all, fmt.Sprintf("the new alias %s will not resolve until all tasks have stopped; "+
			"scale the service to 0 first, or use the endpoint mode dnsrr", alias))
	}
	for _, alias := range slices.Compact(slices.Sorted(slices.Values(removed))) {
		all = append(all, fmt.Sprintf("the removed alias %s will keep resolving; "+
			"engines forget it only if you scale the service to 0 while it has the alias", alias))
	}
	return all
}

// allFollowAliases reports whether the engines are known to follow the aliases of each task. All of them count, since a client can run
// anywhere.
func allFollowAliases(nodes iter.Seq2[*api.Node, error]) bool {
	engines, _, err := readEngines(nodes)
	return err == nil && len(engines) > 0 && !slices.ContainsFunc(engines, func(n *api.Node) bool { return task.HasEngineBefore(n, 29, 5) })
}

// alwaysHasATask reports whether an update from one spec to another can go without a moment in which no task runs.
func alwaysHasATask(old, spec *api.ServiceSpec) bool {
	if spec.GetReplicated() == nil {
		return spec.GetGlobal() != nil
	}
	before, after := old.GetReplicated().GetReplicas(), spec.GetReplicated().GetReplicas()
	overlaps := spec.Update.GetOrder() == api.UpdateConfig_START_FIRST && !spec.NodeLoss.GetWait()
	return min(before, after) > 0 && (max(before, after) > 1 || overlaps)
}

func without(list, others []string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(s string) bool { return slices.Contains(others, s) })
}

// changedVolumeOptions warns about the settings that an engine reads only when it creates a volume. It shows no values, because the options
// of a network file system can include a password.
func changedVolumeOptions(old, spec *api.ServiceSpec) (all []string) {
	for before, m := range sameVolumes(old, spec) {
		if changed := differingOptions(before.VolumeOptions, m.VolumeOptions); changed != "" {
			all = append(all, fmt.Sprintf("the volume %s keeps its old %s on each node that has it; "+
				"give the volume a new name, or remove it from those nodes", m.Source, changed))
		}
	}
	return slices.Compact(all)
}

// OtherDriver returns the name of a volume to which a spec gives another driver or other driver options than the old spec has, or "".
func OtherDriver(old, spec *api.ServiceSpec) string {
	for before, m := range sameVolumes(old, spec) {
		was, now := before.GetVolumeOptions().GetDriverConfig(), m.GetVolumeOptions().GetDriverConfig()
		// If the old spec has not defined the volume, the new one may just describe it as it is.
		differs := differingOptions(&api.Mount_VolumeOptions{DriverConfig: was}, &api.Mount_VolumeOptions{DriverConfig: now}) != ""
		if differs && !isExternal(old, before) {
			return m.Source
		}
	}
	return ""
}

// sameVolumes yields the old and the new mount of each volume that a spec keeps, and defines.
func sameVolumes(old, spec *api.ServiceSpec) iter.Seq2[*api.Mount, *api.Mount] {
	return func(yield func(before, now *api.Mount) bool) {
		before := old.Task.GetContainer().GetMounts()
		for _, m := range spec.Task.GetContainer().GetMounts() {
			i := slices.IndexFunc(before, func(b *api.Mount) bool { return outlivesTasks(b) && b.Source == m.GetSource() })
			if i >= 0 && outlivesTasks(m) && !isExternal(spec, m) && !yield(before[i], m) {
				return
			}
		}
	}
}

// isExternal reports whether a volume is meant to be used as it is. A stack labels the volumes that it defines.
func isExternal(spec *api.ServiceSpec, m *api.Mount) bool {
	inStack := spec.Annotations.Labels[kinds.StackLabel] != ""
	return inStack && len(m.GetVolumeOptions().GetLabels()) == 0 && m.GetVolumeOptions().GetDriverConfig().Size() == 0
}

// outlivesTasks reports whether the successor of a task mounts the same volume.
func outlivesTasks(m *api.Mount) bool {
	ofOneTask := strings.Contains(m.GetSource(), ".Task.ID") || strings.Contains(m.GetSource(), ".Task.Name")
	return m.GetType() == api.Mount_VOLUME && m.Source != "" && !ofOneTask
}

func differingOptions(a, b *api.Mount_VolumeOptions) string {
	driver := func(o *api.Mount_VolumeOptions) string {
		return strings.TrimSuffix(cmp.Or(o.GetDriverConfig().GetName(), servicespec.DefaultVolumeDriver), ":latest")
	}
	var changed []string
	if driver(a) != driver(b) {
		changed = append(changed, "driver")
	}
	if !maps.Equal(a.GetDriverConfig().GetOptions(), b.GetDriverConfig().GetOptions()) {
		changed = append(changed, "driver options")
	}
	if len(without(changedKeys(a.GetLabels(), b.GetLabels()), []string{kinds.StackLabel})) > 0 {
		changed = append(changed, "labels")
	}
	return strings.Join(changed, " and ")
}

// changedKeys returns the sorted keys that are in only one of two maps, or have different values.
func changedKeys(a, b map[string]string) []string {
	keys := slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b)))))
	return slices.DeleteFunc(keys, func(key string) bool {
		x, inA := a[key]
		y, inB := b[key]
		return x == y && inA == inB
	})
}

// changedPlacement names the changed settings that only the scheduler reads. Constraints and platforms also evict tasks.
func changedPlacement(old, spec *api.ServiceSpec, tasks iter.Seq2[*api.Task, error]) (all []string) {
	before, now := old.Task.Placement, spec.Task.Placement
	limits := now.GetMaxReplicas() > 0 && now.GetMaxReplicas() != before.GetMaxReplicas()
	same := func(a, b *api.PlacementPreference) bool { return a.Equal(b) }
	spreads := len(now.GetPreferences()) > 0 && !slices.EqualFunc(before.GetPreferences(), now.GetPreferences(), same)
	if !limits && !spreads {
		return nil
	}
	var placed, mostOnANode uint64
	onNode := map[string]uint64{}
	for t, err := range tasks {
		if err != nil {
			return nil
		}
		if task.Live(t) && task.Assigned(t) {
			onNode[t.NodeID]++
			placed, mostOnANode = placed+1, max(mostOnANode, onNode[t.NodeID])
		}
	}
	staying := spec.GetReplicated().GetReplicas() // 0 for a global service, whose tasks cannot move
	if limits && min(mostOnANode, staying) > now.MaxReplicas {
		all = append(all, fmt.Sprintf("the maximum of %d per node applies only to new tasks, and a node has %d", now.MaxReplicas, mostOnANode))
	}
	if spreads && min(placed, staying) > 1 {
		all = append(all, "the changed placement preferences apply only to new tasks")
	}
	return all
}
