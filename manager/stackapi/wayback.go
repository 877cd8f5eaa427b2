package stackapi

import (
	"bytes"
	"errors"
	"slices"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/manager/internal/versionrecord"
)

// maxSkipped is how many releases a rollback may skip. Each takes a transaction.
const maxSkipped = 10

// errOtherWay ends the transaction of a rollback that would take nothing back. The next attempt follows from deployment.way.
var errOtherWay = errors.New("the rollback must take another way")

// wayBack is what a rollback has learned from its attempts so far.
type wayBack struct {
	from      uint64          // the deployed release, for which the rest holds
	searches  bool            // the request has no number
	skipped   []uint64        // the releases that would change nothing, the newest first
	rolledOut map[string]bool // IDs of what the tasks beside held canaries use; nil unless an attempt has left canaries held
}

// checkTakenBack ends a rollback without a number that has left everything as it was, or an abort that has left canaries held.
func (d *deployment) checkTakenBack(r *api.Release) error {
	if !d.way.searches {
		return nil
	}
	if d.unpromoted {
		return d.checkAborted()
	}
	if d.written > 0 {
		return nil
	}
	now := d.releases.deployed()
	// If the services have gone back by themselves or by hand, the rollback only records that, and must not go further.
	isBackAlready := !bytes.Equal(now.Digest, r.Digest) && d.hasChangedSince(now)
	switch {
	case isBackAlready:
		return nil
	case now.Failure != "": // it has failed with the specs of a sound release, so older specs are no remedy
		return d.nothingToTakeBack(r.RollbackOf)
	}
	d.way.skipped = append(slices.Clip(d.way.skipped), r.RollbackOf)
	return errOtherWay
}

// hasChangedSince reports whether a service of the stack was changed, created or removed after a release.
func (d *deployment) hasChangedSince(r *api.Release) bool {
	all := services().ofStack(d.tx, d.stack)
	if slices.ContainsFunc(all, func(s *api.Service) bool { return s.Meta.SpecVersion.Index > r.Meta.CreatedVersion.Index }) {
		return true
	}
	request, err := deployedRequest(r) // nothing else shows a removal
	return err == nil && len(request.Services) > len(all)
}

// checkAborted ends an abort that has left canaries held. These may be those of a rotation, which the next attempt then takes back.
func (d *deployment) checkAborted() error {
	held := slices.DeleteFunc(services().ofStack(d.tx, d.stack), func(s *api.Service) bool { return !versionrecord.AwaitsPromotion(d.tx, s) })
	if len(held) == 0 {
		return nil
	}
	if d.way.rolledOut != nil {
		name := held[0].Spec.Annotations.Name
		return errkind.New(errkind.Refused, "the rollback would not end the canaries of service %s", name).On("stack", d.stack).
			WithHint("to abort them: ctl service rollback %s", name)
	}
	d.way.rolledOut = map[string]bool{}
	for _, s := range held {
		if s.RolledOut == nil || s.RolledOut.Task == nil {
			continue
		}
		for _, r := range references(&api.ServiceSpec{Task: *s.RolledOut.Task}) {
			d.way.rolledOut[*r.id] = true
		}
	}
	return errOtherWay
}

// nothingToTakeBack returns the error of a rollback that would change nothing by deploying the previous release.
func (d *deployment) nothingToTakeBack(previous uint64) error {
	return errkind.New(errkind.NotFound, "a rollback to release %d would change nothing", previous).
		On("stack", d.stack).
		WithHint("to deploy it anyway, and undo any rotation or change of a volume: ctl stack rollback %s --to %d; "+
			"to list the releases: ctl stack history %[1]s", d.stack, previous)
}
