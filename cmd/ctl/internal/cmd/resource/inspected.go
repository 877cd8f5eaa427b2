package resource

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/wire/jsonvalue"
)

// This file has the rules for applying the output of inspect, which says what was stored, and not only what the user wants. The stored
// resource may be nil in all of them.

// describes reports whether the file was inspected from the stored resource, and is no copy of another one.
func (r *declared) describes(stored *api.Resource) bool { return stored != nil && r.id == stored.ID }

// isCurrent reports whether nothing but the status has changed since the file was inspected.
func (r *declared) isCurrent(stored *api.Resource) bool {
	return r.describes(stored) && (r.version == stored.Meta.Version.Index || r.generation == stored.Meta.Generation)
}

// isOutdated reports whether more than the status is known to have changed since the file was inspected.
func (r *declared) isOutdated(stored *api.Resource) bool {
	return r.describes(stored) && r.generation != 0 && r.generation < stored.Meta.Generation
}

// isOfAnEarlierOne reports whether the file was inspected from another resource, and the stored one may be its successor. A file that is
// newer than the stored resource can only be meant as a copy, such as for another cluster.
func (r *declared) isOfAnEarlierOne(stored *api.Resource) bool {
	if stored == nil || r.id == "" || r.id == stored.ID {
		return false
	}
	created, _ := types.TimestampFromProto(stored.Meta.CreatedAt) // the managers have set it
	return !r.updatedAt.After(created)
}

// dropObserved removes the fields that must not be written back. It returns a warning where that makes a difference.
func (r *declared) dropObserved(stored *api.Resource) (warnings []string) {
	// The status is what a controller has seen at another time, or of another resource.
	if r.Status != nil && !jsonvalue.Same(r.Status, stored.GetStatus()) {
		warnings = append(warnings, fmt.Sprintf("%s: the status of %s is left out, because the file is the output of inspect; "+
			"to set it, use ctl resource patch", r.Position, r.FullName()))
	}
	r.Status = nil
	if r.describes(stored) {
		return warnings
	}

	// A copy would be deleted with a stranger, or wait for a cleanup that nobody does.
	ownerDiffers := r.hasOwner && !strings.EqualFold(r.Owner, stored.GetOwner())
	finalizersDiffer := r.hasFinalizers && !slices.Equal(r.Finalizers, stored.GetFinalizers())
	if ownerDiffers || finalizersDiffer {
		warnings = append(warnings, fmt.Sprintf("%s: the owner and the finalizers are left out, because %s is not the resource that was "+
			"inspected; to set them, use a file without id, meta and annotations", r.Position, r.FullName()))
	}
	r.hasOwner, r.hasFinalizers = false, false
	return warnings
}
