package copies

import (
	"fmt"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/servicelabel"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
	"holdfast/internal/wire/clusterformat"
	"holdfast/manager/state/store"
)

// HoldLifetime is how long a hold lasts without a renewal. Only the return of the tasks depends on a clock: whatever completes a copy
// checks in its own transaction that the hold is still stored.
const HoldLifetime = 30 * time.Second

// Held returns the records that have a hold.
func Held(tx store.ReadTx) []*api.LocalVolume {
	all, _ := store.LocalVolumes.FindAll(tx, store.ByField(kinds.FieldCopying, "true")) // the table has this index
	return all
}

// HasExpired reports whether a hold is to be removed. One that ends too late was made under a clock that was ahead.
func HasExpired(h *api.LocalVolume_Hold, now time.Time) bool {
	left := store.Time(h.Until).Sub(now)
	return left <= 0 || left > 2*HoldLifetime
}

// Obstacle returns why a copy or an archive keeps a task from starting on a volume, or "". v may be nil.
func Obstacle(v *api.LocalVolume, writes bool) string {
	switch {
	case v.GetHold() != nil && (writes || v.Incomplete):
		return fmt.Sprintf("the volume %s on node %s is being %s", v.Annotations.Name, kinds.NodeOfCopy(v), v.Hold.Purpose)
	case v.GetIncomplete():
		return fmt.Sprintf("the volume %s on node %s is incomplete, because a copy into it has failed; repeat that copy, or remove it: %s",
			v.Annotations.Name, kinds.NodeOfCopy(v), RemoveCommand(v.Annotations.Name, kinds.NodeOfCopy(v)))
	}
	return ""
}

// RemoveCommand returns the command that removes a volume from a node.
func RemoveCommand(name, node string) string {
	return fmt.Sprintf("ctl volume rm --node %s %s", display.ShellWord(node), display.ShellWord(name))
}

// Apply carries out any step but a move.
func Apply(tx *store.Tx, c *holdfast.CopiesChange) error {
	if !AreRecorded(tx) {
		return clusterformat.Refusal("copies of local volumes", clusterformat.LocalVolumes, store.FormatOf(tx))
	}

	s := step{CopiesChange: c, tx: tx, guard: NewGuard(tx), users: newUsersOf(tx, c.Volumes)}
	do := map[holdfast.CopiesChange_Step]func(*api.Node, string) error{
		holdfast.CopiesChange_HOLD: s.hold, holdfast.CopiesChange_STOP: s.hold, holdfast.CopiesChange_FILL: s.fill,
		holdfast.CopiesChange_RENEW: s.renew, holdfast.CopiesChange_RELEASE: s.release,
		holdfast.CopiesChange_LOADED: s.loaded, holdfast.CopiesChange_EMPTIED: s.emptied,
		holdfast.CopiesChange_FOUND: s.found, holdfast.CopiesChange_NOT_FOUND: s.notFound, holdfast.CopiesChange_REMOVED: s.removed,
	}[c.Step]
	if do == nil {
		return errkind.Field("step", "is not known")
	}

	for _, v := range c.Volumes {
		n := store.Nodes.Get(tx, v.NodeID)
		if n == nil {
			return errcode.NotFound.New().On(store.Nodes.Noun(), v.NodeID)
		}
		if err := do(n, v.Name); err != nil {
			return errkind.Naming(err, "volume", v.Name)
		}
	}
	return nil
}

// step is a change that is being applied. Its methods change the record of one volume.
type step struct {
	*holdfast.CopiesChange
	tx    *store.Tx
	guard *Guard
	users *Users
}

func (s step) newHold() *api.LocalVolume_Hold {
	return &api.LocalVolume_Hold{
		ID: s.HoldID, Purpose: s.Purpose, Stops: s.Step == holdfast.CopiesChange_STOP, Until: store.Timestamp(s.tx.Now().Add(HoldLifetime)),
	}
}

// CheckFree fails if a volume has a hold. v may be nil.
func CheckFree(v *api.LocalVolume) error {
	if v.GetHold() == nil {
		return nil
	}
	return errkind.New(errkind.Refused, "is being %s on node %s", v.Hold.Purpose, kinds.NodeOfCopy(v)).
		WithHint("wait until that has ended; if it was interrupted, the volume is free again within %v", HoldLifetime)
}

// CheckHeld fails unless a volume has the hold with an ID. v may be nil.
func CheckHeld(v *api.LocalVolume, holdID string) error {
	if v.GetHold() == nil || v.Hold.ID != holdID {
		return errkind.New(errkind.Refused, "the copy has lost its hold, so a task may have used the volume meanwhile").
			WithHint("check the managers and the nodes, and try again")
	}
	return nil
}

// CheckComplete fails if a volume is marked as incomplete. v may be nil.
func CheckComplete(v *api.LocalVolume) error {
	if !v.GetIncomplete() {
		return nil
	}
	return errkind.New(errkind.Refused, "is incomplete on node %s, because a copy into it has not succeeded", kinds.NodeOfCopy(v)).
		WithHint("repeat that copy, or remove the volume: %s", RemoveCommand(v.Annotations.Name, kinds.NodeOfCopy(v)))
}

func (s step) hold(n *api.Node, name string) error {
	old := Get(s.tx, n.ID, name)
	if err := CheckFree(old); err != nil {
		return err
	}
	if err := CheckComplete(old); err != nil {
		return err
	}

	writers := s.guard.Mounting(n.ID, name, true)
	if i := slices.IndexFunc(writers, task.Wanted); i >= 0 && s.Step != holdfast.CopiesChange_STOP { // the holder waits for the others
		return errkind.New(errkind.Refused, "the task %s writes to it", slotName(writers[i])).
			WithHint("add --stop to stop that task meanwhile, or --live to accept an archive that may be inconsistent")
	}
	if err := s.guard.CheckStoppable(n, name); err != nil {
		return err
	}
	return Edit(s.tx, PlaceOf(n), name, func(v *api.LocalVolume) { v.Hold = s.newHold() })
}

// CheckStoppable fails if a hold must not stop the tasks that write to a volume on a node.
func (g *Guard) CheckStoppable(n *api.Node, name string) error {
	node := display.ShellWord(store.Nodes.Name(n))
	for _, t := range g.Mounting(n.ID, name, true) {
		switch service := store.Services.Get(g.tx, t.ServiceID); {
		case !task.Wanted(t) || service == nil: // it is stopping anyway
		case servicespec.IsJob(&service.Spec):
			return errkind.New(errkind.Refused, "the job %s is writing to it, and would lose its work", t.ServiceAnnotations.Name).
				WithHint("try again when the job has ended")
		case n.Spec.Availability != api.NodeSpec_ACTIVE:
			return errkind.New(errkind.Refused, "the task %s could not start again on node %s, which takes no tasks", slotName(t), node).
				WithHint("activate the node first: ctl node activate %s", node)
		}
	}
	return nil
}

// CheckFillable fails if a copy must not begin to fill a volume on a node, whatever that has in it.
func CheckFillable(tx store.ReadTx, n *api.Node, name string) error {
	old := Get(tx, n.ID, name)
	if err := CheckFree(old); err != nil {
		return err
	}

	switch tasks := NewGuard(tx).Mounting(n.ID, name, false); {
	case len(tasks) > 0:
		return errkind.New(errkind.Refused, "the task %s uses it on node %s", slotName(tasks[0]), store.Nodes.Name(n)).
			WithHint("stop that service first: ctl service scale %s=0", display.ShellWord(tasks[0].ServiceAnnotations.Name))
	case servicelabel.IsEphemeral(n):
		return errkind.New(errkind.Refused, "node %s is ephemeral, so no task would find the data there", store.Nodes.Name(n))
	case old == nil && IsFull(tx):
		return errkind.New(errkind.Limit, "the cluster has recorded %d local volumes", MaxRecords).
			WithHint("to forget some: ctl local-volume rm")
	}
	return nil
}

func (s step) fill(n *api.Node, name string) error {
	if err := CheckFillable(s.tx, n, name); err != nil {
		return err
	}

	// The holder has looked into the volume before. The mark lets the next attempt delete all of it, so nothing may have happened since.
	old := Get(s.tx, n.ID, name)
	if old != nil && old.Meta.Version.Index > s.AsOf {
		return errkind.New(errkind.Refused, "has just changed on node %s", store.Nodes.Name(n)).WithHint("try again")
	}
	// After a restore, the copy that the mark is about may have been completed, and used for weeks.
	isOwnRemainder := old.GetIncomplete() && old.FilledSince != 0 && !s.tx.Inherited(old.FilledSince)
	if s.Replaces && !isOwnRemainder {
		return ErrOtherData(name, store.Nodes.Name(n), old.GetEarlier())
	}

	return Edit(s.tx, PlaceOf(n), name, func(v *api.LocalVolume) {
		v.Hold, v.Incomplete, v.FilledSince = s.newHold(), true, s.tx.Revision()
	})
}

// ErrOtherData returns the refusal to overwrite a volume.
func ErrOtherData(name, node string, isEarlier bool) error {
	what := "in a volume with this name"
	if isEarlier {
		what += ": an earlier copy, which its tasks have left"
	}
	return errkind.New(errkind.Refused, "node %s has other data %s", node, what).On("volume", name).
		WithHint("if you no longer need that data, delete it: %s", RemoveCommand(name, node))
}

// editHeld is Edit for a record that must have the step's hold.
func (s step) editHeld(n *api.Node, name string, change func(*api.LocalVolume)) error {
	if err := CheckHeld(Get(s.tx, n.ID, name), s.HoldID); err != nil {
		return err
	}
	return Edit(s.tx, PlaceOf(n), name, change)
}

func (s step) renew(n *api.Node, name string) error {
	return s.editHeld(n, name, func(v *api.LocalVolume) { v.Hold.Until = s.newHold().Until })
}

func (s step) release(n *api.Node, name string) error {
	if Get(s.tx, n.ID, name).GetHold().GetID() != s.HoldID {
		return nil
	}
	return Edit(s.tx, PlaceOf(n), name, func(v *api.LocalVolume) { v.Hold = nil })
}

// Complete removes the hold and the mark of a volume that was filled and verified.
func Complete(v *api.LocalVolume) { v.Hold, v.Incomplete, v.FilledSince = nil, false, 0 }

// loader is the writer of a volume that was filled from an archive. With a writer, the copy counts as data. No service can have this name.
const loader = "(archive)"

func (s step) loaded(n *api.Node, name string) error {
	return s.editHeld(n, name, func(v *api.LocalVolume) {
		Complete(v)
		v.Earlier, v.Image = false, s.Image
		AddWriter(v, api.LocalVolume_Writer{Service: loader})
	})
}

func (s step) emptied(n *api.Node, name string) error {
	// A service that is waiting for the archive must not start on nothing instead.
	isAwaited := len(s.users.Of(n.ID, name)) > 0
	err := s.editHeld(n, name, func(v *api.LocalVolume) {
		Complete(v)
		if isAwaited {
			v.Incomplete, v.FilledSince = true, s.tx.Revision()
		}
	})

	if v := Get(s.tx, n.ID, name); err == nil && !isAwaited && !v.Earlier && len(v.Writers) == 0 {
		_, err = store.LocalVolumes.Delete(s.tx, v.ID)
	}
	return err
}

func (s step) found(n *api.Node, name string) error {
	if servicelabel.IsEphemeral(n) || IsFull(s.tx) || Get(s.tx, n.ID, name) != nil {
		return nil
	}
	return Edit(s.tx, PlaceOf(n), name, func(v *api.LocalVolume) { v.OnlyListed = true })
}

// IsForgettable reports whether a record says nothing once its volume is gone. An engine creates a volume only some time after its record.
func IsForgettable(v *api.LocalVolume, users *Users, asOf uint64) bool {
	hasMark := v.Earlier || v.Incomplete || v.Hold != nil
	return !hasMark && v.Meta.Version.Index <= asOf && len(users.Of(v.NodeID, v.Annotations.Name)) == 0
}

func (s step) notFound(n *api.Node, name string) (err error) {
	if v := Get(s.tx, n.ID, name); v != nil && IsForgettable(v, s.users, s.AsOf) {
		_, err = store.LocalVolumes.Delete(s.tx, v.ID)
	}
	return err
}

func (s step) removed(n *api.Node, name string) (err error) {
	if v := Get(s.tx, n.ID, name); v != nil && v.Hold == nil && v.Meta.Version.Index <= s.AsOf {
		_, err = store.LocalVolumes.Delete(s.tx, v.ID)
	}
	return err
}
