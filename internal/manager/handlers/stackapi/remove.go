package stackapi

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"holdfast/api/holdfast"
	"holdfast/internal/model/errcode"
	"holdfast/manager/state/store"
)

// hintFewer is the hint for a stack that is too large to be removed in one transaction.
const hintFewer = "first deploy it with fewer services, secrets and configs, and with a history limit of 1"

// Remove removes all objects of a stack.
func (s *Server) Remove(ctx context.Context, r *holdfast.RemoveStackRequest) (*holdfast.RemoveStackResponse, error) {
	if r.Name == "" {
		return nil, errcode.Empty.At("name").On("stack", "")
	}
	d, result, err := s.update(ctx, r.Name, false, func(d *deployment) error { return d.removeAll(r.KeepHistory) })
	if err != nil {
		return nil, withHint(err, r.Name, hintFewer)
	}
	changes := d.changes
	if result.Replayed {
		changes, _ = s.replay(r.Name, result)
	}
	return &holdfast.RemoveStackResponse{Revision: result.Revision, Changes: sorted(changes)}, nil
}

// removeAll removes all objects of the stack: services before the objects that they refer to, and then the releases.
// If the history is kept, the secrets and configs that the releases use are kept, too. Volumes and their secrets always stay.
func (d *deployment) removeAll(keepHistory bool) error {
	if len(d.releases) == 0 && size(d.tx, d.stack, nil) == 0 {
		return notFound(d.stack)
	}
	gone, kept := d.releases, volumeSecrets(d.tx)
	if keepHistory {
		gone = nil
		maps.Copy(kept, d.released)
	}
	if total := size(d.tx, d.stack, kept) + len(gone); total > store.MaxOperations {
		return tooLarge(d.stack, fmt.Sprintf("%d objects", store.MaxOperations), hintFewer,
			"has %d objects, and one transaction can remove at most %d", total, store.MaxOperations)
	}
	if err := cmp.Or(
		services().removeExcept(d, kept), secrets().removeExcept(d, kept),
		configs().removeExcept(d, kept), d.networks().removeExcept(d, kept),
	); err != nil {
		return err
	}
	for _, r := range gone {
		if _, err := store.Releases.Delete(d.tx, r.ID); err != nil {
			return err
		}
	}
	if n := len(d.releases); n > 0 && keepHistory { // it is uninstalled already if services were added after the last removal
		r := d.releases[n-1].Copy()
		r.Uninstalled = true
		_, err := store.Releases.Update(d.tx, r)
		return err
	}
	return nil
}

// removeExcept removes the stack's objects of a kind, except for those whose IDs are in kept.
func (k kind[T, S]) removeExcept(d *deployment, kept map[string]bool) error {
	for _, o := range slices.Collect(find(d.tx, k.table, store.ByStack(d.stack))) { // also a dropped network
		if kept[o.GetID()] {
			continue
		}
		if err := k.removeObject(d, o); err != nil {
			return err
		}
	}
	return nil
}
