// Package localdata says which mounts bind the slots of a service to their nodes, and words how the slots wait for those.
//
//	if localdata.HasHomes(&service.Spec) {
//		homes := localdata.Homes(service, tasks)
//	}
//
// The scheduler gives a slot its home, and only a user changes it. This package only reads.
package localdata

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/orchestration/servicelabel"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/orchestration/taskreason"
)

// MaxSlot bounds the size of a service: slots with higher numbers forget their home when they are vacated, and must find their volumes
// anew.
const MaxSlot = 1000

// IsKept reports whether a mount has data that a task of a service must not start without.
func IsKept(service *api.ServiceSpec, t *api.TaskSpec, m *api.Mount) bool {
	return task.IsLocalVolume(m) && (service.Sticky || !servicelabel.IsCache(service, t, m))
}

// Kept returns the mounts for which IsKept holds.
func Kept(service *api.ServiceSpec, t *api.TaskSpec) (kept []*api.Mount) {
	for _, m := range t.GetContainer().GetMounts() {
		if IsKept(service, t, m) {
			kept = append(kept, m)
		}
	}
	return kept
}

// Binds reports whether a task of a service runs only at the home of its slot. The slots of a global service never change their nodes.
func Binds(service *api.ServiceSpec, t *api.TaskSpec) bool {
	isGlobal := service.GetGlobal() != nil || service.GetGlobalJob() != nil
	return !isGlobal && (service.Sticky || len(Kept(service, t)) > 0)
}

// HasHomes reports whether the slots of a service wait for the nodes that have their data.
func HasHomes(spec *api.ServiceSpec) bool { return Binds(spec, &spec.Task) }

// HomeOf returns the home of a task's slot. The ID is empty if there is none. The task of another orchestrator is at home where it has run.
func HomeOf(t *api.Task) *api.SlotHome {
	home := &api.SlotHome{Slot: t.Slot, NodeID: t.SlotState.GetHome(), Hostname: t.SlotState.GetHomeHostname()}
	if hasRun := t.RunningAt != nil || task.Running(t) || task.Complete(t); t.SlotState == nil && hasRun {
		home.NodeID = t.NodeID
	}
	return home
}

// Homes returns the homes of all slots of a service, also of the vacant ones, in the order of the slots.
func Homes(s *api.Service, tasks []*api.Task) []*api.SlotHome {
	bySlot := map[uint64]*api.SlotHome{}
	for _, home := range s.Homes {
		bySlot[home.GetSlot()] = home
	}
	for _, t := range Newest(tasks) {
		bySlot[t.Slot] = HomeOf(t)
	}

	maps.DeleteFunc(bySlot, func(_ uint64, home *api.SlotHome) bool { return home.GetNodeID() == "" })
	return slices.SortedFunc(maps.Values(bySlot), func(a, b *api.SlotHome) int { return cmp.Compare(a.GetSlot(), b.GetSlot()) })
}

// Newest returns the current task of each slot of one service that has any, in the order of the slots.
func Newest(tasks []*api.Task) []*api.Task {
	tasks = slices.DeleteFunc(slices.Clone(tasks), func(t *api.Task) bool { return !task.Current(t) })
	task.Sort(tasks)
	return slices.CompactFunc(tasks, func(a, b *api.Task) bool { return a.Slot == b.Slot })
}

// NodeName returns what users call a home. That node may have been removed.
func NodeName(home *api.SlotHome) string { return cmp.Or(home.GetHostname(), home.GetNodeID()) }

// Waits reports whether a task waits for its data. Its status then says where that is.
func Waits(t *api.Task) bool {
	return task.Live(t) && t.Status.Reason.GetCode() == taskreason.AwaitsData
}

// Waiting returns the status of a task whose home cannot run it. refusal and argument are as for taskreason.Words.
func Waiting(service, node, refusal, argument string) taskreason.Status {
	accept := "ctl service home --accept " + display.ShellWord(service)
	wayOut := "to continue without the data: " + accept
	switch refusal {
	case taskreason.Down:
		wayOut = "bring the node back, or if its engine has joined again, use ctl node replace; " + wayOut
	case taskreason.Drained, taskreason.Paused:
		wayOut = "activate the node, or " + wayOut
	case taskreason.Resources:
		wayOut = "make room on that node, or reserve less"
	case taskreason.OldEngine:
		wayOut = "upgrade that engine, or remove the setting"
	case taskreason.HostPort:
		wayOut = "free the port on that node, or publish another one"
	case taskreason.Removed:
		wayOut = "if another node has a copy, name it with --node; " + wayOut
	}
	return taskreason.WaitingForData(fmt.Sprintf("its data is on node %s, which is %s; %s", node, taskreason.Words(refusal, argument), wayOut))
}

// Volumes names what a slot has on its home, such as "the volume data". A sticky service may have only bind mounts.
func Volumes(spec *api.ServiceSpec) string {
	var names []string
	for _, m := range Kept(spec, &spec.Task) {
		names = append(names, m.Source)
	}
	return Named(names)
}

// Named is Volumes for some names.
func Named(volumes []string) string {
	switch names := slices.Compact(slices.Sorted(slices.Values(volumes))); len(names) {
	case 0:
		return "the files"
	case 1:
		return "the volume " + names[0]
	default:
		return "the volumes " + strings.Join(names, ", ")
	}
}
