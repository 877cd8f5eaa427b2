package rules

import (
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules/validate"
	"holdfast/manager/state/store"
)

// swarmDrainDeadline limits a drain by a client that knows only the availability. Such clients expect an empty node soon, as in Swarm.
const swarmDrainDeadline = 30 * time.Second

// checkDrain refuses a drain that would not be carried out as it was sent.
func checkDrain(tx *store.Tx, old, spec *api.NodeSpec) error {
	if spec.Availability != api.NodeSpec_DRAIN {
		// A client that ends a drain may send back the one that it has read.
		if spec.Drain != nil && old.Drain == nil {
			return errkind.Field("spec.drain", "can be set only if the availability is drain")
		}
		return nil
	}
	if limited := spec.Drain.GetDeadline() != nil || spec.Drain.GetEvict() || spec.Drain.GetStopBoundTasks(); !limited {
		return nil
	}
	if store.Verbatim(tx) {
		return errkind.New(errkind.Refused, "a drain cannot have limits while the cluster follows a Docker swarm, which stops all tasks at once")
	}
	if err := validate.Duration("spec.drain.deadline", spec.Drain.Deadline); err != nil {
		return err
	}
	return checkFormat(tx, spec.Drain)
}

// storedDrain returns the drain to store when a node's spec changes from old to spec.
func storedDrain(tx *store.Tx, old, spec *api.NodeSpec) *api.Drain {
	if spec.Availability != api.NodeSpec_DRAIN || store.Verbatim(tx) {
		return nil
	}
	goesOn, now := old.Availability == api.NodeSpec_DRAIN, store.Timestamp(tx.Now())
	if spec.Drain == nil {
		if goesOn { // a change of labels must not put a deadline on tasks that had none
			return old.Drain
		}
		return &api.Drain{Since: now, Deadline: types.DurationProto(swarmDrainDeadline), Evict: true}
	}
	d := spec.Drain.Copy()
	d.Since = now
	if sentBack := spec.Drain.Since != nil && old.Drain.GetSince() != nil; goesOn && sentBack {
		d.Since = old.Drain.Since
	}
	return d
}
