package peers

import (
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// logMargin is what a user's write must leave of a disk. The changes of tasks that follow it need room in the log, too.
const logMargin = 1 << 20

// demand is what a transaction asks of a disk on which the next snapshot does not fit.
type demand struct {
	// These are bytes of the users' data. An update counts as added in full, since the history keeps the old version.
	added, removed uint64
	// isRemedy is set for scaling down, rollbacks and removals, with which an operator stops the service that fills the disk.
	isRemedy bool
}

func demandOf(request state.Request, changes []state.Change, admitsLeases bool) demand {
	// Restoring a removed object also goes back, but takes nothing back.
	isRollback := request.GoesBack && slices.ContainsFunc(changes, func(c state.Change) bool { return c.Old != nil || isBookkeeping(c) })

	var d demand
	var shrinks, doesMore bool
	for _, c := range changes {
		switch {
		case c.New == nil:
			_, trimsHistory := c.Old.(*api.Release)
			d.removed += sizeOf(c.Old)
			shrinks = shrinks || !trimsHistory
		case keepsClusterRunning(c.New, admitsLeases):
		case scalesDown(c), beginsRemoval(c), advancesDeletion(c):
			d.added += sizeOf(c.New)
			shrinks = true
		default:
			d.added += sizeOf(c.New)
			doesMore = doesMore || !isBookkeeping(c)
		}
	}
	d.isRemedy = isRollback || (shrinks && !doesMore)
	return d
}

// fits reports whether the transaction may be written to a disk. Only a remedy may use the file system's reserve for root.
func (d demand) fits(disk *holdfast.DiskState) bool {
	switch {
	case d.added == 0:
		return true
	case d.isRemedy:
		return disk.FreeBytes+disk.RootBytes >= d.added+logMargin
	}
	return d.added <= d.removed && disk.FreeBytes >= d.added+logMargin
}

func sizeOf(o state.Object) uint64 { return uint64(o.Size()) } //nolint:gosec // not negative

// keepsClusterRunning reports whether an object is needed for membership, access, containers, or the sessions and elections of programs.
func keepsClusterRunning(o state.Object, admitsLeases bool) bool {
	switch o := o.(type) {
	case *api.Cluster, *api.Node, *api.Task:
		return true
	case *api.Extension: // the first lease creates its kind
		return admitsLeases
	case *api.Resource:
		return admitsLeases && store.IsLease(o)
	}
	return false
}

// scalesDown reports whether a change gives a service or a job fewer slots, and leaves their tasks as they are.
func scalesDown(c state.Change) bool {
	old, existed := c.Old.(*api.Service)
	now, exists := c.New.(*api.Service)
	return existed && exists && progress.WantedSlots(now) < progress.WantedSlots(old) && servicespec.SameTasksAndPorts(&old.Spec, &now.Spec)
}

// beginsRemoval reports whether a change marks a network or a volume, which the managers remove once it is unused.
func beginsRemoval(c state.Change) bool {
	isMarked := func(o state.Object) bool {
		marked, ok := o.(interface{ GetPendingDelete() bool })
		return ok && marked.GetPendingDelete()
	}
	return c.Old != nil && !isMarked(c.Old) && isMarked(c.New)
}

// advancesDeletion reports whether a change marks a resource as deleted, or releases a finalizer of a marked one.
func advancesDeletion(c state.Change) bool {
	old, existed := c.Old.(*api.Resource)
	now, _ := c.New.(*api.Resource)
	if !existed || !kinds.IsDeleting(now) {
		return false
	}
	return !kinds.IsDeleting(old) || len(now.Finalizers) < len(old.Finalizers)
}

// isBookkeeping reports whether a change only records what else the transaction does.
func isBookkeeping(c state.Change) bool {
	switch now := c.New.(type) {
	case *api.Release:
		return true
	case *api.Service:
		old, existed := c.Old.(*api.Service)
		return existed && old.Spec.Equal(&now.Spec)
	}
	return false
}
