package placement

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// This file predicts whether the scheduler will find a node for a task's successor, once that task has ended.

// succession is an old task, and what the next task of its slot asks for.
type succession struct {
	old    *api.Task
	demand *demand
	only   *host // the one node that the successor may have, or nil
}

// SuccessorFits reports whether a task with the present spec of a service can run somewhere once an old one has ended. It counts what
// the updates of other services will free that wait for room too, so that services can swap nodes or host ports.
func (b *Balance) SuccessorFits(s *api.Service, old *api.Task, now time.Time) bool {
	if b.takesItsPlace(s, old, now) {
		return true
	}
	if b.load(now) != nil {
		return false
	}

	own, isPossible := b.successionOf(s, old, successorOf(s, old))
	if !isPossible {
		return false
	}
	if len(b.cluster.placeable([]succession{own})) == 1 {
		return true
	}

	// An old task frees its room only if its own successor fits. So those that do not are left out, until all the others do.
	others := slices.DeleteFunc(slices.Clone(b.waitingUpdates()), func(o succession) bool { return o.old.ServiceID == s.ID })
	for all := append([]succession{own}, others...); ; {
		fitting := b.cluster.placeable(all)
		if len(fitting) == 0 || fitting[0].old != old {
			return false
		}
		if len(fitting) == len(all) {
			return true
		}
		all = withoutBlockedUpdates(all, fitting)
	}
}

// awaitsItsNode reports whether a task of a global service has no room on its node. Its predecessor has stopped without waiting for that.
func awaitsItsNode(t *api.Task) bool { return t.Slot == 0 && isPending(t) && task.Unplaced(t) }

// withoutBlockedUpdates returns the successions that fit, except those of a global service whose waiting task does not. That update never
// reaches its other nodes, and so frees nothing there.
func withoutBlockedUpdates(all, fitting []succession) []succession {
	for _, s := range all {
		if awaitsItsNode(s.old) && !slices.Contains(fitting, s) {
			fitting = slices.DeleteFunc(fitting, func(o succession) bool { return o.old.ServiceID == s.old.ServiceID })
		}
	}
	return fitting
}

// OnlyOldSpecFits reports whether a successor of a task finds a node with that task's spec, and none with the service's present one.
// If the slot is bound to one node, that node counts as available, because the slot waits for it.
func (b *Balance) OnlyOldSpecFits(s *api.Service, old *api.Task, now time.Time) bool {
	if b.asksForTheSame(s, old, now) || b.load(now) != nil {
		return false
	}

	again, isPossible := b.successionOf(s, old, old)
	if again.only != nil && again.only.isEngine() {
		defer again.only.supposeAvailable()()
	}
	return isPossible && !b.SuccessorFits(s, old, now) && len(b.cluster.placeable([]succession{again})) == 1
}

// supposeAvailable lets an engine take tasks until undo is called, even if it is down, drained or paused.
func (h *host) supposeAvailable() (undo func()) {
	actual, supposed := h.node.Node, *h.node.Node
	supposed.Status.State, supposed.Spec.Availability = api.NodeStatus_READY, api.NodeSpec_ACTIVE
	h.node.Node = &supposed
	return func() { h.node.Node = actual }
}

func successorOf(s *api.Service, old *api.Task) *api.Task {
	return &api.Task{ServiceID: s.ID, Slot: old.Slot, Spec: s.Spec.Task, SpecVersion: s.SpecVersion}
}

// asksForTheSame reports whether the same nodes refuse a task and its successor. That holds for most updates, and is found out without
// reading all tasks.
func (b *Balance) asksForTheSame(s *api.Service, old *api.Task, now time.Time) bool {
	if b.view == nil {
		b.view = newView(b.tx, now)
	}

	// An assigned task without an endpoint has no ports, whereas a pending one will get those of its service.
	if task.Assigned(old) && old.Endpoint == nil && len(s.Spec.Endpoint.GetPorts()) > 0 {
		return false
	}

	sameMount := func(x, y *api.Mount) bool { return x.Equal(y) }
	sameVolumes := slices.EqualFunc(task.ClusterMounts(&old.Spec), task.ClusterMounts(&s.Spec.Task), sameMount)
	return sameVolumes && b.view.demandOf(s, old).shape == b.view.demandOf(s, successorOf(s, old)).shape
}

// takesItsPlace reports whether a successor needs exactly what an old task gives back. A task that runs does not prove that its engine
// could start it again: a plugin may be gone, or an earlier release may have placed it.
func (b *Balance) takesItsPlace(s *api.Service, old *api.Task, now time.Time) bool {
	n := store.Nodes.Get(b.tx, old.NodeID)
	takesTasks := n != nil && n.Status.State == api.NodeStatus_READY && n.Spec.Availability == api.NodeSpec_ACTIVE
	return takesTasks && task.OnNode(old) && b.asksForTheSame(s, old, now) && b.view.demandOf(s, old).missesIn(n) == accepted
}

// successionOf returns the succession from one task to another. isPossible is false if the latter lacks a cluster volume.
func (b *Balance) successionOf(s *api.Service, old, next *api.Task) (_ succession, isPossible bool) {
	found := succession{old: old, demand: b.view.demandOf(s, next)}
	if home := localdata.HomeOf(old).NodeID; home != "" && localdata.Binds(&s.Spec, &next.Spec) {
		found.only = b.cluster.host(home)
	} else if own := b.cluster.host(old.NodeID); old.Slot == 0 && own.isEngine() {
		found.only = own
	}

	// Who uses a volume now does not matter, because that may be another waiting update.
	volumes := newVolumeUse(b.tx)
	isMissing := func(m *api.Mount) bool { return len(volumes.named(m.Source)) == 0 }
	return found, !slices.ContainsFunc(task.ClusterMounts(&next.Spec), isMissing)
}

// waitingUpdates returns the old tasks of all services whose updates are under way, and have a successor without a node. A task that
// awaits its node stands for the old task that it has replaced.
func (b *Balance) waitingUpdates() []succession {
	for _, id := range slices.Sorted(maps.Keys(b.unread)) {
		s := b.view.service(id)
		if !progress.IsUnfinished(s.GetUpdateStatus()) || progress.IsPaused(s.UpdateStatus) {
			continue
		}

		// The slots that have had their turn come first. Without a promotion, no others will be updated.
		tasks := ServiceTasks(b.tx, id)
		turn := func(t *api.Task) int { return slices.Index(b.unread[id], t.ID) }
		slices.SortStableFunc(tasks, func(x, y *api.Task) int { return cmp.Compare(turn(y), turn(x)) })
		hasCanaries := s.Spec.Update.GetCanary() > 0 && !s.UpdateStatus.Canary.GetPromoted()
		for _, t := range tasks {
			isOld := !task.UpToDate(s, t) || !servicespec.SameTasks(&t.Spec, &s.Spec.Task)
			willStop := task.Live(t) && task.OnNode(t) && isOld && (!hasCanaries || turn(t) >= 0)
			if !willStop && !awaitsItsNode(t) {
				continue
			}
			if one, isPossible := b.successionOf(s, t, successorOf(s, t)); isPossible {
				b.waiting = append(b.waiting, one)
			}
		}
	}

	clear(b.unread)
	return b.waiting
}

// placeable supposes that all old tasks have ended, and gives each successor the first node that accepts it. It returns those that
// get one. The cluster stays as it is.
func (c *cluster) placeable(all []succession) (fitting []succession) {
	taken := make([]claim, len(all))
	for i, s := range all {
		taken[i] = c.setClaim(s.old.ID, claim{})
	}

	var placed []claim
	for _, s := range all {
		if h := c.hostFor(s); h != nil {
			placed = append(placed, s.demand.on(h))
			c.count(s.demand.on(h), 1)
			fitting = append(fitting, s)
		}
	}

	for _, supposed := range placed {
		c.count(supposed, -1)
	}
	for i, s := range all {
		c.setClaim(s.old.ID, taken[i])
	}
	return fitting
}

// hostFor returns a node that accepts a successor once the tasks have ended that are stopping, or nil.
func (c *cluster) hostFor(s succession) *host {
	for h := range c.engines.Scan {
		if (s.only == nil || s.only == h) && h.willRefuse(s.demand) == accepted {
			return h
		}
	}
	return nil
}
