// Package localdata says where the slots of a service have the data of their local volumes, and words what they have left behind.
//
//	if note := localdata.Note(service); note != "" {
//		fmt.Println(note)
//	}
//
// The reconciler decides about homes, and stores Service.LeftData. This package only reads.
package localdata

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/orchestration/servicelabel"
	"holdfast/internal/orchestration/task"
	"holdfast/internal/terminal/display"
)

// MaxSlot bounds the size of a service: slots with higher numbers forget their home when they are vacated.
const MaxSlot = 1000

// HasHomes reports whether the slots of a service return to the nodes where they ran. Those of a global service never change their nodes.
func HasHomes(spec *api.ServiceSpec) bool {
	isGlobal := spec.GetGlobal() != nil || spec.GetGlobalJob() != nil
	return !isGlobal && (spec.Sticky || task.HasLocalVolume(&spec.Task))
}

// Matters reports whether users must hear of it when a slot of a service leaves its home.
func Matters(spec *api.ServiceSpec) bool {
	return HasHomes(spec) && !servicelabel.HasCacheVolumes(spec)
}

// Unheard says why a slot waits for a node after a restore, and how to end the wait.
func Unheard(node string) string {
	return fmt.Sprintf("the slot's data is on node %s, which has not connected since the cluster was restored or recovered; "+
		"redirect its engine to a manager, or start without the data: ctl node drain --detach %s", node, display.ShellWord(node))
}

// Heritable returns the local volumes that a service with another name can use as well. A template can make a volume the service's own.
func Heritable(spec *api.TaskSpec) []string {
	return slices.DeleteFunc(task.LocalVolumes(spec), func(name string) bool {
		return strings.Contains(name, ".Service.Name") || strings.Contains(name, ".Service.ID") ||
			strings.Contains(name, ".Task.Name") || strings.Contains(name, ".Task.ID")
	})
}

// InCommon returns how many of the heritable volumes of another service a spec uses.
func InCommon(spec *api.TaskSpec, volumes []string) int {
	return len(slices.DeleteFunc(Heritable(spec), func(name string) bool { return !slices.Contains(volumes, name) }))
}

// HomeOf returns the home that a task stores, or else the node on which it has run. The ID is empty if there is neither.
func HomeOf(t *api.Task) *api.SlotHome {
	home := &api.SlotHome{Slot: t.Slot, NodeID: t.SlotState.GetHome(), Hostname: t.SlotState.GetHomeHostname()}
	if hasRun := t.RunningAt != nil || task.Running(t) || task.Complete(t); home.NodeID == "" && hasRun {
		home.NodeID = t.NodeID
	}
	return home
}

// Homes returns the homes of all slots of a service up to MaxSlot, also of the vacant ones, in the order of the slots.
func Homes(s *api.Service, tasks []*api.Task) []*api.SlotHome {
	bySlot := map[uint64]*api.SlotHome{}
	for _, home := range s.Homes {
		bySlot[home.GetSlot()] = home
	}
	for _, t := range Newest(tasks) {
		home := HomeOf(t)
		if home.NodeID == "" { // the slot may be moving, and then its data is still at the home that it has given up
			former := t.SlotState.GetFormerHome()
			home.NodeID, home.Hostname = former.GetNodeID(), former.GetHostname()
		}
		if home.NodeID != "" && t.Slot <= MaxSlot {
			bySlot[t.Slot] = home
		}
	}
	return slices.SortedFunc(maps.Values(bySlot), func(a, b *api.SlotHome) int { return cmp.Compare(a.GetSlot(), b.GetSlot()) })
}

// Newest returns the current task of each slot of one service that has any, in the order of the slots.
func Newest(tasks []*api.Task) []*api.Task {
	tasks = slices.DeleteFunc(slices.Clone(tasks), func(t *api.Task) bool { return !task.Current(t) })
	task.Sort(tasks)
	return slices.CompactFunc(tasks, func(a, b *api.Task) bool { return a.Slot == b.Slot })
}

// Left returns the data that the slots of a service have left, and that no user has given up.
func Left(s *api.Service) []*api.LeftData {
	if len(s.GetLeftData()) == 0 || servicelabel.HasCacheVolumes(&s.Spec) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(s.LeftData), func(d *api.LeftData) bool { return d.GetDecision() == api.LeftData_ACCEPT })
}

// Slots returns the numbers of the slots that have left some data, in order.
func Slots(left []*api.LeftData) (slots []uint64) {
	for _, d := range left {
		slots = append(slots, d.GetSlot())
	}
	return slices.Compact(slots)
}

// NodeName returns what users call the node on which data was left. That node may have been removed.
func NodeName(d *api.LeftData) string { return cmp.Or(d.GetHostname(), d.GetNodeID()) }

// IsNamesake reports whether a node has the hostname of the one on which data was left, but is another node. n may be nil.
func IsNamesake(n *api.Node, d *api.LeftData) bool {
	return n.GetID() != d.GetNodeID() && d.GetHostname() != "" && n.GetDescription().GetHostname() == d.GetHostname()
}

// MayHaveAll reports whether all slots run on namesakes of the nodes that they have left. There is then nowhere to go back to.
func MayHaveAll(left []*api.LeftData) bool {
	return !slices.ContainsFunc(left, func(d *api.LeftData) bool { return !d.GetOnNamesake() })
}

// Doubt says that a slot runs on a namesake of the node that had its data.
func Doubt(s *api.Service, d *api.LeftData) string {
	return fmt.Sprintf("task %d has started on a new node with the hostname %s; unless that machine has kept its disk, the task runs "+
		"without its earlier data in %s", d.GetSlot(), NodeName(d), Volumes(&s.Spec))
}

// Volumes names what a slot has on its home, such as "the volume data". A sticky service may have only bind mounts.
func Volumes(spec *api.ServiceSpec) string {
	switch names := task.LocalVolumes(&spec.Task); len(names) {
	case 0:
		return "the files"
	case 1:
		return "the volume " + names[0]
	default:
		return "the volumes " + strings.Join(names, ", ")
	}
}

// Note returns a short text for a list of services if slots have left their data, and otherwise "".
func Note(s *api.Service) string {
	left := Left(s)
	switch slots := Slots(left); {
	case len(left) == 0:
		return ""
	case len(slots) == 1 && MayHaveAll(left):
		return fmt.Sprintf("task %d may have an empty disk on the new %s: see ctl service home", slots[0], NodeName(left[0]))
	case MayHaveAll(left):
		return fmt.Sprintf("%d tasks may have an empty disk: see ctl service home", len(slots))
	case len(slots) == 1:
		return fmt.Sprintf("task %d has left its data on %s: see ctl service home", slots[0], NodeName(left[0]))
	default:
		return fmt.Sprintf("%d tasks have left their data: see ctl service home", len(slots))
	}
}

// Explain says which slots have left their data where, and what a user can do. It names at most limit places.
func Explain(s *api.Service, tasks []*api.Task, nodes map[string]*api.Node, limit int) (lines []string) {
	left := Left(s)
	if len(left) == 0 {
		return nil
	}
	current := map[uint64]*api.Task{}
	for _, t := range Newest(tasks) {
		current[t.Slot] = t
	}
	for _, d := range left[:min(len(left), limit)] {
		lines = append(lines, describe(s, d, current[d.GetSlot()], nodes))
	}
	if len(left) > limit {
		lines = append(lines, fmt.Sprintf("data was left in %d more places", len(left)-limit))
	}
	name := display.ShellWord(s.Spec.Annotations.Name)
	if MayHaveAll(left) {
		return append(lines, "check the data, and then end this report: ctl service home --accept "+name)
	}
	return append(lines, "to go back to that data: ctl service home --back "+name, "to go on without it: ctl service home --accept "+name)
}

// describe says where a slot has left data. t is the slot's current task, or nil.
func describe(s *api.Service, d *api.LeftData, t *api.Task, nodes map[string]*api.Node) string {
	there := NodeName(d)
	if nodes[d.GetNodeID()] == nil {
		there += " (which was removed)"
	}
	here := nodes[t.GetNodeID()]
	hostname, hasRun := here.GetDescription().GetHostname(), t != nil && (task.Running(t) || task.Complete(t))
	isSentBack := d.GetDecision() == api.LeftData_GO_BACK
	switch {
	case !isSentBack && (d.GetOnNamesake() || hasRun && IsNamesake(here, d)): // the reconciler may not have stored that yet
		return Doubt(s, d)
	case isSentBack || t.GetNodeID() == d.GetNodeID() || IsNamesake(here, d):
		return fmt.Sprintf("task %d is returning to %s on node %s", d.GetSlot(), Volumes(&s.Spec), NodeName(d))
	}
	line := fmt.Sprintf("task %d has left %s on node %s", d.GetSlot(), Volumes(&s.Spec), there)
	if hostname != "" && hasRun {
		line += fmt.Sprintf(", and runs without that data on %s; both nodes have data now", hostname)
	}
	return line
}
