package copies

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"holdfast/api"
	"holdfast/internal/manager/rules/validate"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/servicelabel"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/wire/protofield"
	"holdfast/manager/state/store"
)

// Guard keeps a task from starting on what a task of another service has to itself. That is a one-off command, a task of a removed
// service that is still stopping, or one that a restore has made the managers forget. Within one slot, the reconciler sees to it. A guard
// also keeps tasks from a volume that is being copied, or is incomplete.
//
// Whoever tells an assigned task to run, or assigns one that may run, must ask a guard of the same transaction.
type Guard struct {
	tx       store.ReadTx
	owners   map[string][]*api.Task // the tasks that may have something to themselves, by node; "" has those of all nodes
	admitted []*api.Task            // the one-off commands that Admit has let start
	hasHolds func() bool            // spares most passes the search for records
}

// NewGuard returns a guard for a view. It reads nothing until it is asked about a task with mounts.
func NewGuard(tx store.ReadTx) *Guard {
	return &Guard{tx: tx, owners: map[string][]*api.Task{}, hasHolds: sync.OnceValue(func() bool { return len(Held(tx)) > 0 })}
}

// Admit is Rival for a task that starts in this transaction if the result is "".
func (g *Guard) Admit(t *api.Task) (why string) {
	why = g.Rival(t)
	if why == "" && servicelabel.Holds(t) {
		g.admitted = append(g.admitted, t)
	}
	return why
}

// Rival returns why an assigned task must not start now, or "".
func (g *Guard) Rival(t *api.Task) string {
	for _, m := range t.Spec.GetContainer().GetMounts() {
		if m.GetSource() == "" {
			continue
		}
		if task.IsLocalVolume(m) && !m.Readonly && store.Nodes.Get(g.tx, t.NodeID).GetStatus().Unheard {
			return fmt.Sprintf("the cluster was restored, and the node may still be stopping a container that writes to %s", g.sourceOf(m, t))
		}
		if why := Obstacle(g.recordOf(m, t), !m.Readonly); why != "" {
			return why
		}
		for _, other := range g.suspects(t, m) {
			if why := g.conflict(t, m, other); why != "" {
				return why
			}
		}
	}
	return ""
}

// MustYield reports whether a task writes to a volume whose hold stops its writers.
func (g *Guard) MustYield(t *api.Task) bool {
	return slices.ContainsFunc(t.Spec.GetContainer().GetMounts(), func(m *api.Mount) bool {
		return task.IsLocalVolume(m) && !m.Readonly && g.hasHolds() && g.recordOf(m, t).GetHold().GetStops()
	})
}

// Mounting returns the tasks on a node that may have a running container with a volume.
func (g *Guard) Mounting(nodeID, name string, onlyWriters bool) []*api.Task {
	return slices.DeleteFunc(g.running(store.ByNodeID(nodeID)), func(t *api.Task) bool {
		return !slices.ContainsFunc(t.Spec.GetContainer().GetMounts(), func(m *api.Mount) bool {
			return m.GetType() == api.Mount_VOLUME && g.sourceOf(m, t) == name && (!onlyWriters || !m.Readonly)
		})
	})
}

// recordOf returns the record of a mount of an assigned task, or nil.
func (g *Guard) recordOf(m *api.Mount, t *api.Task) *api.LocalVolume {
	if m.Type != api.Mount_VOLUME {
		return nil
	}
	return Get(g.tx, t.NodeID, g.sourceOf(m, t))
}

// suspects returns the tasks that may keep a task from a mount.
func (g *Guard) suspects(t *api.Task, m *api.Mount) []*api.Task {
	switch wantsHold := servicelabel.Holds(t) && !m.Readonly; {
	case wantsHold && isOnOneNode(m):
		return g.running(store.ByNodeID(t.NodeID))
	case wantsHold:
		return g.running(store.All())
	case task.IsLocalVolume(m):
		return slices.Concat(g.admitted, g.ownersOn(t.NodeID))
	}
	// Only a one-off command holds such a mount, and the indexes find those without reading the tasks of every node.
	if _, isKnown := g.owners[""]; !isKnown {
		ofJobs := store.Or(store.ByDesiredState(api.TaskState_COMPLETE), store.ByDesiredState(api.TaskState_REMOVE))
		g.owners[""] = slices.DeleteFunc(g.running(ofJobs), g.ownsNothing)
	}
	return slices.Concat(g.admitted, g.owners[""])
}

func (g *Guard) ownsNothing(t *api.Task) bool { return !servicelabel.Holds(t) && !g.isRemoved(t) }

// ownersOn returns the tasks on a node that may have something to themselves. Each transaction of the scheduler asks this for most nodes,
// under the write lock, so the other tasks are not decoded.
func (g *Guard) ownersOn(nodeID string) (owners []*api.Task) {
	if known, isKnown := g.owners[nodeID]; isKnown {
		return known
	}

	ids, err := store.Tasks.Versions(g.tx, store.ByNodeID(nodeID))
	if err != nil { // impossible: tasks have this index
		panic(fmt.Sprintf("copies: %v", err))
	}
	for id := range ids {
		if !g.isOfPlainService(store.Tasks.Encode(g.tx, id)) {
			if t := store.Tasks.Get(g.tx, id); mayRunWithMounts(t) && !g.ownsNothing(t) {
				owners = append(owners, t)
			}
		}
	}

	slices.SortFunc(owners, func(a, b *api.Task) int { return strings.Compare(a.ID, b.ID) })
	g.owners[nodeID] = owners
	return owners
}

// isOfPlainService reports whether an encoded task belongs to a service that exists, and is no job. Such a task owns nothing.
func (g *Guard) isOfPlainService(data []byte) (exists bool) {
	const serviceID, jobIteration = 4, 16 // fields of api.Task
	for f, err := range protofield.All(data) {
		if err != nil || f.Number == jobIteration {
			return false
		}
		if f.Number == serviceID {
			exists = store.Services.Version(g.tx, string(f.Bytes)) != 0
		}
	}
	return exists
}

// running returns the tasks with mounts that may have a running container.
func (g *Guard) running(by store.By) (found []*api.Task) {
	tasks, err := store.Tasks.Find(g.tx, by)
	if err != nil { // impossible: tasks have these indexes
		panic(fmt.Sprintf("copies: %v", err))
	}
	for t := range tasks {
		if mayRunWithMounts(t) {
			found = append(found, t)
		}
	}
	return found
}

func mayRunWithMounts(t *api.Task) bool {
	return task.OnNode(t) && !task.Held(t) && !t.SlotState.GetWithdrawn() && len(t.Spec.GetContainer().GetMounts()) > 0
}

func (g *Guard) isRemoved(t *api.Task) bool {
	return t.ServiceID != "" && store.Services.Version(g.tx, t.ServiceID) == 0
}

// conflict returns why another task keeps a task from a mount, or "".
func (g *Guard) conflict(t *api.Task, m *api.Mount, other *api.Task) string {
	if other.ID == t.ID || (isOnOneNode(m) && other.NodeID != t.NodeID) {
		return ""
	}
	source := g.sourceOf(m, t)
	writesThere := slices.ContainsFunc(other.Spec.GetContainer().GetMounts(), func(theirs *api.Mount) bool {
		return !theirs.Readonly && theirs.Type == m.Type && g.sourceOf(theirs, other) == source
	})

	switch name := other.ServiceAnnotations.Name; {
	case !writesThere:
		return ""
	case g.isRemoved(other):
		return fmt.Sprintf("a task of the removed service %s is still stopping, and writes to %s", name, source)
	case servicelabel.Holds(other):
		return fmt.Sprintf("the one-off command %s holds %s; wait until it has ended, or stop it: ctl service rm %[1]s", name, source)
	}
	return fmt.Sprintf("the task %s writes to %s; stop the service %s first, or add --share-volumes", kinds.TaskName(other), source,
		other.ServiceAnnotations.Name)
}

func (g *Guard) sourceOf(m *api.Mount, t *api.Task) string {
	if !strings.Contains(m.Source, "{{") { // this spares reading the node
		return m.Source
	}
	return validate.SourceIn(m, t, store.Nodes.Get(g.tx, t.NodeID))
}

func isOnOneNode(m *api.Mount) bool { return m.Type == api.Mount_BIND || task.IsLocalVolume(m) }
