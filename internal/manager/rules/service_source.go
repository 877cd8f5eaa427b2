package rules

import (
	"fmt"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/servicelabel"
	"holdfast/manager/state/store"
)

// Source says where the spec of a service comes from. That decides how its holdfast.* labels are read.
type Source int

const (
	// Edited is a spec that a client has read and changed. It still has the fields that removed labels had set, so those are reset.
	Edited Source = iota
	// Declared is a spec that was made anew, as from a Compose file.
	Declared
	// Earlier is a spec that the service had before. Rules that are newer than the spec do not block the way back to it.
	Earlier
	// rotated is the spec that a service has, with the successor of a secret or config.
	rotated
)

// admit applies the labels of a spec, and checks its cluster volumes. old is the spec that it replaces, or nil. spec must be a
// shallow copy of the caller's.
func (from Source) admit(tx *store.Tx, old, spec *api.ServiceSpec) error {
	if store.Verbatim(tx) {
		return nil
	}
	for _, shown := range []string{kinds.FailedUpdateLabel, kinds.StoppedLabel} { // a client may have copied them from any service
		if plain, had := withoutLabel(spec, shown); had {
			*spec = *plain
		}
	}
	if from == Earlier {
		old = spec // nothing in it is new
	}

	err := from.readLabels(old, spec)
	if err == nil && from != rotated { // one service must not block the rotation of a secret
		err = checkClusterMounts(tx, old, spec)
	}
	return errkind.Naming(err, store.Services.Noun(), spec.Annotations.Name)
}

// readLabels sets the fields of a spec as its labels say, and resets those whose labels were removed.
func (from Source) readLabels(old, spec *api.ServiceSpec) error {
	if !servicelabel.Any(old) && !servicelabel.Any(spec) {
		return nil
	}
	next := *spec
	if from == Edited && old != nil {
		servicelabel.Withdraw(old, &next)
	}
	if faults := servicelabel.Apply(old, &next); len(faults) > 0 {
		return errkind.Field(fmt.Sprintf("spec.annotations.labels[%q]", faults[0].Label), "%s", faults[0].Why)
	}
	if !next.Equal(spec) {
		*spec = next
	}
	return nil
}
