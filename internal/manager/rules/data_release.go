package rules

import (
	"bytes"
	"iter"
	"slices"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/manager/state/store"
)

// notNeededByRollback fails if the automatic rollback of a pending release would bring back a secret or config.
func notNeededByRollback(tx *store.Tx, id string) error {
	for _, r := range releasesNaming(tx, id) {
		if !r.Atomic || r.SucceededAt != nil || !slices.Contains(r.Undo.GetDataIDs(), id) {
			continue
		}

		// docker stack rm removes the services first, and leaves the releases.
		stack := r.Annotations.Labels[store.StackLabel]
		services, _ := store.Services.FindAll(tx, store.ByStack(stack)) // both tables have this index
		releases, _ := store.Releases.FindAll(tx, store.ByStack(stack))
		isReplaced := slices.ContainsFunc(releases, func(other *api.Release) bool { return other.Number > r.Number })
		if len(services) > 0 && !isReplaced {
			return errkind.New(errkind.Refused, "is in use by the automatic rollback of release %d of stack %s, which is pending", r.Number, stack).
				WithHint("remove it when ctl stack history %s shows the outcome, or abort the release: ctl stack rollback %[1]s", stack)
		}
	}
	return nil
}

// releasesNaming returns at least the releases that contain an ID. It avoids decoding the others, which can be large.
func releasesNaming(tx *store.Tx, id string) (found []*api.Release) {
	log := tx.Committed()
	ids, isKnown := store.Releases.ChangedSince(tx, log.Revision())

	// Only a committed revision has all releases in their encoded form.
	var encoded iter.Seq[store.Encoded]
	if committed, err := log.At(log.Revision()); err == nil && isKnown {
		encoded, isKnown = store.Releases.Encoded(committed, store.All(), "")
	}
	if encoded == nil || !isKnown {
		found, _ = store.Releases.FindAll(tx, store.All()) // it needs no index
		return found
	}

	for r := range encoded {
		if bytes.Contains(r.Data, []byte(id)) {
			ids = append(ids, r.ID)
		}
	}
	for _, id := range ids {
		if r := store.Releases.Get(tx, id); r != nil {
			found = append(found, r)
		}
	}
	return found
}
