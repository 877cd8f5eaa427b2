package placement

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// check is what must be true of each revision.
type check struct {
	name string
	// wrong returns what is wrong after a revision, or "".
	wrong func(before, after store.ReadTx) string
}

func (w *world) checks() []check {
	return []check{
		{"states only grow", grows},
		{"no more tasks than the service wants", count},
		{"with start-first, an old task stays until the new one runs", startsFirst},
		{"with stop-first, an old task stays until the new one is prepared", preparesFirst},
		{"a task moves to another node when its successor runs", movesFirst},
		{"tasks leave a drained node a few at a time, when others can take over", w.leavesLate},
		{"a paused update replaces nothing", pauses},
		{"what is done is not done again", doneOnce},
		{"a service starts after those that it depends on", w.dependenciesFirst},
		{"a run of a job begins when the one before it has ended", oneRun},
		{"a job runs when it is due", runsAsDue},
		{"the tasks of a node fit on it", fit},
		{"no host port is taken twice", hostPorts},
		{"no address and no published port is taken twice", addresses},
	}
}

func ended(t *api.Task) bool { return t.Status.State > api.TaskState_RUNNING }

// wanted reports whether a task should run.
func wanted(t *api.Task) bool { return t.DesiredState < api.TaskState_SHUTDOWN && !ended(t) }

// onNode reports whether the task's engine may run it now.
func onNode(t *api.Task) bool { return t.Status.State >= api.TaskState_ASSIGNED && !ended(t) }

func describe(t *api.Task) string {
	text := fmt.Sprintf("task %s of %s.%d on %q, which is %v and should be %v",
		short(t.ID), t.ServiceAnnotations.Name, t.Slot, t.NodeID, t.Status.State, t.DesiredState)
	if t.Status.Err != "" {
		text += " (" + t.Status.Err + ")"
	}
	return text
}

// place is where a service has one task at a time: a slot, or a node.
func place(t *api.Task) string {
	if t.Slot != 0 {
		return fmt.Sprint(t.ServiceID, ".", t.Slot)
	}
	return t.ServiceID + "." + t.NodeID
}

func grows(before, after store.ReadTx) string {
	for _, t := range find(after, store.All()) {
		old := store.Tasks.Get(before, t.ID)
		// The scheduler may hold a task back as it assigns it. No engine has known that task before.
		isHeldBack := old != nil && !task.Assigned(old) && task.Assigned(t) && wanted(old) && t.DesiredState == api.TaskState_READY
		hasMoved := old.GetNodeID() != "" && t.NodeID != old.NodeID
		if old != nil && (t.DesiredState < old.DesiredState && !isHeldBack || t.Status.State < old.Status.State || hasMoved) {
			return fmt.Sprintf("%s\nwas %s", describe(t), describe(old))
		}
	}
	return ""
}

// fillsSlot reports whether a vacant slot of a service gets a task. A slot whose task has ended and awaits its restart is not vacant.
func fillsSlot(before, after store.ReadTx, serviceID string) bool {
	occupies := func(t *api.Task) bool { return t.DesiredState < api.TaskState_SHUTDOWN }
	return slices.ContainsFunc(find(after, store.ByServiceID(serviceID)), func(t *api.Task) bool {
		return wanted(t) && !slices.ContainsFunc(find(before, store.BySlot(serviceID, t.Slot)), occupies)
	})
}

// count looks at revisions that add a task. When a service is scaled down, it has too many until its tasks are removed.
func count(before, after store.ReadTx) string {
	places := map[string][]*api.Task{}
	number := func(tx store.ReadTx) map[string]int {
		services := map[string]int{}
		clear(places)
		for _, t := range find(tx, store.All()) {
			if wanted(t) {
				if places[place(t)] = append(places[place(t)], t); len(places[place(t)]) == 1 {
					services[t.ServiceID]++
				}
			}
		}
		return services
	}
	were := number(before)
	for id, n := range number(after) {
		s := store.Services.Get(after, id)
		if n <= were[id] || s == nil || s.Spec.GetReplicated() == nil || !fillsSlot(before, after, id) {
			continue
		}
		if most := s.Spec.GetReplicated().Replicas; uint64(n) > most { //nolint:gosec // positive
			return fmt.Sprintf("%s gets %d tasks, but wants %d", s.Spec.Annotations.Name, n, most)
		}
	}
	for _, t := range find(after, store.All()) {
		if store.Tasks.Get(before, t.ID) != nil || !wanted(t) {
			continue
		}
		// Only tasks that run may stay beside a new one, and those that bring the slot back to its data if their node returns.
		isOnItsWay := func(o *api.Task) bool {
			awaitsItsHome := o.SlotState.GetHome() == o.NodeID && store.Nodes.Get(after, o.NodeID).GetStatus().State == api.NodeStatus_DOWN
			return o.ID != t.ID && o.Status.State != api.TaskState_RUNNING && !awaitsItsHome
		}
		if slices.ContainsFunc(places[place(t)], isOnItsWay) {
			return "another task is on its way in the slot of " + describe(t)
		}
	}
	return ""
}

// overlaps reports whether a service starts a task before it stops the one that it replaces.
func overlaps(s *api.Service) bool {
	return s.Spec.Update.GetOrder() == api.UpdateConfig_START_FIRST && !s.Spec.NodeLoss.GetWait() && s.Spec.Annotations.Name != broker
}

// replaced yields the running tasks that end in this revision because their service has another spec.
func replaced(before, after store.ReadTx) iter.Seq2[*api.Task, *api.Service] {
	return func(yield func(*api.Task, *api.Service) bool) {
		for _, t := range find(after, store.All()) {
			old, s, n := store.Tasks.Get(before, t.ID), store.Services.Get(after, t.ServiceID), store.Nodes.Get(after, t.NodeID)
			fits := n != nil && n.Status.State == api.NodeStatus_READY && n.Spec.Availability == api.NodeSpec_ACTIVE &&
				n.Spec.Annotations.Labels["avoid"] != "yes"
			isStopped := old.GetDesiredState() == api.TaskState_RUNNING && t.DesiredState == api.TaskState_SHUTDOWN && task.Running(t)
			if s == nil || !fits || !isStopped || t.Spec.Equal(&s.Spec.Task) || isSentAway(after, t) {
				continue
			}

			if !yield(t, s) {
				return
			}
		}
	}
}

func startsFirst(before, after store.ReadTx) string {
	for t, s := range replaced(before, after) {
		if overlaps(s) && !anotherHasRun(before, t) {
			return "nothing runs yet in place of " + describe(t)
		}
	}
	return ""
}

// anotherHasRun reports whether a task's slot has another one that stands for it, and runs or has completed.
func anotherHasRun(tx store.ReadTx, t *api.Task) bool {
	return slices.ContainsFunc(find(tx, store.ByServiceID(t.ServiceID)), func(o *api.Task) bool {
		works := o.Status.State == api.TaskState_RUNNING || o.Status.State == api.TaskState_COMPLETE
		return o.ID != t.ID && place(o) == place(t) && task.Current(o) && works
	})
}

func paused(s *api.Service) bool {
	state := s.GetUpdateStatus().GetState()
	return state == api.UpdateStatus_PAUSED || state == api.UpdateStatus_ROLLBACK_PAUSED
}

func pauses(before, after store.ReadTx) string {
	for t, s := range replaced(before, after) {
		hasHadItsTurn := anotherHasRun(before, t) || renewed(before, s)[place(t)]
		if !hasHadItsTurn && paused(store.Services.Get(before, s.ID)) && paused(s) {
			return describe(t) + "\nis replaced, although " + s.UpdateStatus.Message
		}
	}
	return ""
}

func doneOnce(before, after store.ReadTx) string {
	tasks := find(before, store.All())
	for _, t := range find(after, store.All()) {
		if store.Tasks.Get(before, t.ID) != nil {
			continue
		}
		var last *api.Task // before it, in the same place
		for _, old := range tasks {
			if old.ID != t.ID && place(old) == place(t) && task.Current(old) && old.JobIteration.Equal(t.JobIteration) &&
				(last == nil || cmp.Compare(last.Meta.CreatedVersion.Index, old.Meta.CreatedVersion.Index) < 0) {
				last = old
			}
		}
		if last == nil || last.Status.State != api.TaskState_COMPLETE || !last.Spec.Equal(&t.Spec) {
			continue
		}

		// An early exit with 0 fails the update of what looks like a server. Whoever resumes that update asks for another attempt.
		isRetry := task.ExitedTooSoon(last) && store.Services.Get(before, t.ServiceID).UpdateStatus.GetRetrying()
		endsWithSuccess := t.Spec.Restart.GetCondition() == api.RestartPolicy_ON_FAILURE || t.JobIteration != nil
		if endsWithSuccess && !isRetry {
			return fmt.Sprintf("%s\ncomes after %s", describe(t), describe(last))
		}
	}
	return ""
}

// fit looks at tasks that get a node.
func fit(before, after store.ReadTx) string {
	used := map[string]int64{}
	tasks := find(after, store.All())
	for _, t := range occupants(tasks) {
		used[t.NodeID] += t.Spec.Resources.GetReservations().GetNanoCPUs()
	}
	for _, t := range tasks {
		old := store.Tasks.Get(before, t.ID)
		if !onNode(t) || old != nil && onNode(old) {
			continue
		}
		n := store.Nodes.Get(after, t.NodeID)
		if has := n.GetDescription().GetResources().GetNanoCPUs(); used[t.NodeID] > has {
			return fmt.Sprintf("%s has %d CPUs and gives %d: %s", t.NodeID, has/1e9, used[t.NodeID]/1e9, describe(t))
		}
		if n == nil || n.Status.State != api.NodeStatus_READY || n.Spec.Availability != api.NodeSpec_ACTIVE {
			return fmt.Sprintf("a node that takes no tasks gets %s", describe(t))
		}
	}
	return ""
}

func hostPorts(_, after store.ReadTx) string {
	taken := map[string]*api.Task{}
	for _, t := range occupants(find(after, store.All())) {
		for _, p := range t.Endpoint.GetPorts() {
			if p.PublishMode != api.PortConfig_HOST || p.PublishedPort == 0 {
				continue
			}
			port := t.NodeID + " " + display.Port(p.Protocol, p.PublishedPort)
			if other := taken[port]; other != nil {
				return fmt.Sprintf("%s is taken by %s\nand %s", port, describe(other), describe(t))
			}
			taken[port] = t
		}
	}
	return ""
}

// addresses looks at everything that has an address on a network, and at the ports that all nodes publish.
func addresses(_, after store.ReadTx) string {
	nodes, err := store.Nodes.FindAll(after, store.All())
	if err != nil {
		return err.Error()
	}
	services, err := store.Services.FindAll(after, store.All())
	if err != nil {
		return err.Error()
	}
	return twice(find(after, store.All()), nodes, services)
}

// twice returns what two objects have, or "".
func twice(tasks []*api.Task, nodes []*api.Node, services []*api.Service) (found string) {
	taken := map[string]string{}
	take := func(what, owner string) {
		if other, has := taken[what]; has && found == "" {
			found = fmt.Sprintf("%s is taken by %s and %s", what, other, owner)
		}
		taken[what] = owner
	}
	attached := func(owner string, all []*api.NetworkAttachment) {
		for _, a := range all {
			for _, addr := range a.Addresses {
				take(a.GetNetwork().GetID()+" "+addr, owner)
			}
		}
	}
	for _, t := range tasks {
		if !ended(t) {
			attached("task "+t.ID, t.Networks)
		}
	}
	for _, n := range nodes {
		attached("node "+n.ID, n.Attachments)
	}
	for _, s := range services {
		for _, ip := range s.Endpoint.GetVirtualIPs() {
			if ip.Addr != "" {
				take(ip.NetworkID+" "+ip.Addr, "service "+s.ID)
			}
		}
		for _, p := range s.Endpoint.GetPorts() {
			if p.PublishMode == api.PortConfig_INGRESS && p.PublishedPort != 0 {
				take("port "+display.Port(p.Protocol, p.PublishedPort), "service "+s.ID)
			}
		}
	}
	return found
}
