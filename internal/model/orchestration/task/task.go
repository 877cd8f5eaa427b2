// Package task has the predicates on tasks that the managers and their clients must agree on.
package task

import (
	"cmp"
	"slices"

	"holdfast/api"
	"holdfast/internal/model/servicespec"
)

// Ended reports whether a task has reached a terminal state.
func Ended(t *api.Task) bool { return t.Status.State > api.TaskState_RUNNING }

// Exited reports whether a task has ended by itself: nobody stopped it, and it was not lost with its engine.
func Exited(t *api.Task) bool { return Failed(t) || Complete(t) }

// Failed reports whether a task's container has failed, or could not be started.
func Failed(t *api.Task) bool {
	return t.Status.State == api.TaskState_FAILED || t.Status.State == api.TaskState_REJECTED
}

// PrunedMessage is the message of a task that is orphaned because its prepared container was removed, as by docker container prune.
const PrunedMessage = "its container was removed before it started"

// Pruned reports whether a task has lost its container before it started.
func Pruned(t *api.Task) bool {
	return t.Status.State == api.TaskState_ORPHANED && t.Status.Message == PrunedMessage
}

// Complete reports whether a task's container has exited with 0.
func Complete(t *api.Task) bool { return t.Status.State == api.TaskState_COMPLETE }

// Running reports whether a task ran when its engine last reported.
func Running(t *api.Task) bool { return t.Status.State == api.TaskState_RUNNING }

// Assigned reports whether a task is past the scheduler.
func Assigned(t *api.Task) bool { return t.Status.State >= api.TaskState_ASSIGNED }

// OnNode reports whether an engine has a task, and has not reported its end. It holds its resources for that long.
func OnNode(t *api.Task) bool { return Assigned(t) && !Ended(t) }

// Unplaced reports whether the scheduler has tried to assign a task, and has found no node or no address.
func Unplaced(t *api.Task) bool { return t.Status.State == api.TaskState_PENDING && t.Status.Err != "" }

// Wanted reports whether a task was not told to stop. The tasks of jobs have the desired state COMPLETE.
func Wanted(t *api.Task) bool { return t.DesiredState <= api.TaskState_COMPLETE }

// Held reports whether a task is to be prepared, but not to start yet.
func Held(t *api.Task) bool { return t.DesiredState < api.TaskState_RUNNING }

// Live reports whether a task runs or is going to.
func Live(t *api.Task) bool { return Wanted(t) && !Ended(t) }

// Final reports whether a task has ended for good, and still stands for its slot.
func Final(t *api.Task) bool { return t.SlotState.GetFinal() && t.DesiredState != api.TaskState_REMOVE }

// Current reports whether a task stands for its slot, and is not history.
func Current(t *api.Task) bool { return Wanted(t) || Final(t) }

// OfRun reports whether a task belongs to the last run of its job.
func OfRun(s *api.Service, t *api.Task) bool {
	return t.JobIteration.Equal(s.JobStatus.GetJobIteration())
}

// UpToDate reports whether an assigned task runs what its service asks for now, with the same ports.
func UpToDate(s *api.Service, t *api.Task) bool {
	return servicespec.SameWork(&t.Spec, &s.Spec.Task) && HasPortsOf(s, t)
}

// HasPortsOf reports whether an assigned task has the ports of its service. It compares the specs and the published numbers.
// After a rollback, an automatically assigned port has a new number if another service has taken the old one.
func HasPortsOf(s *api.Service, t *api.Task) bool {
	if !servicespec.SamePorts(t.Endpoint.GetSpec(), s.Spec.Endpoint) {
		return false
	}

	isAssigned := func(p *api.PortConfig) bool {
		return p.GetPublishedPort() != 0 && p.PublishMode == api.PortConfig_INGRESS
	}
	isAutomatic := func(p *api.PortConfig) bool {
		return p.GetPublishedPort() == 0 && p.GetPublishMode() == api.PortConfig_INGRESS
	}
	present := s.Endpoint.GetPorts()
	if !slices.ContainsFunc(s.Spec.Endpoint.GetPorts(), isAutomatic) || !slices.ContainsFunc(present, isAssigned) {
		return true
	}

	for _, own := range t.Endpoint.GetPorts() {
		isSame := func(p *api.PortConfig) bool {
			return p.GetPublishedPort() == own.PublishedPort && p.Protocol == own.Protocol
		}
		if isAssigned(own) && !slices.ContainsFunc(present, isSame) {
			return false
		}
	}
	return true
}

// ServiceFor returns a service as an unassigned task needs it. A task that keeps an earlier spec needs the networks and ports of that spec,
// and says in Endpoint.Spec which ports those are. The result is s itself unless they differ.
func ServiceFor(s *api.Service, t *api.Task) *api.Service {
	ports := s.Spec.Endpoint
	if t.Endpoint != nil {
		ports = t.Endpoint.Spec
	}
	sameNetwork := func(a, b *api.NetworkAttachmentConfig) bool { return a.Equal(b) }
	hasNoSpec := t.Spec.Runtime == nil // callers of the allocator need not fill it in
	if hasNoSpec || ports.Equal(s.Spec.Endpoint) && slices.EqualFunc(t.Spec.Networks, s.Spec.Task.Networks, sameNetwork) {
		return s
	}
	earlier := *s
	earlier.Spec.Task, earlier.Spec.Endpoint = t.Spec, ports
	return &earlier
}

// Slot is where one task of a service runs at a time: a number, or a node for a global service.
type Slot struct {
	Number uint64
	NodeID string
}

// SlotOf returns the slot of a task.
func SlotOf(t *api.Task) Slot {
	if t.Slot != 0 {
		return Slot{Number: t.Slot}
	}
	return Slot{NodeID: t.NodeID}
}

// Compare orders slots by their numbers or nodes.
func (s Slot) Compare(o Slot) int {
	return cmp.Or(cmp.Compare(s.Number, o.Number), cmp.Compare(s.NodeID, o.NodeID))
}

// Sort sorts the tasks of a service by their slots, and within a slot the newest first.
func Sort(tasks []*api.Task) {
	slices.SortFunc(tasks, func(a, b *api.Task) int {
		if order := SlotOf(a).Compare(SlotOf(b)); order != 0 {
			return order
		}
		return cmp.Or(cmp.Compare(b.Meta.CreatedVersion.Index, a.Meta.CreatedVersion.Index), cmp.Compare(b.ID, a.ID))
	})
}

// HasBegunRun reports whether a task belongs to the last run of its job, and may have started a container. An engine starts a task as soon
// as it may, and reports that later.
func HasBegunRun(s *api.Service, t *api.Task) bool { return OfRun(s, t) && Assigned(t) && !Held(t) }
