package objectapi

import (
	"context"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// object compares a single object.
func (d *diff) object(ctx context.Context, r *holdfast.DiffRequest) error {
	k := d.kinds[0]
	id, err := d.resolve(k, r)
	if err != nil {
		return err
	}
	if r.From == 0 {
		if err := d.fromBeforeLastChange(k, id, r); err != nil {
			return err
		}
		if d.from < d.log.Floor() {
			return d.specs(ctx, &holdfast.DiffRequest{ID: id})
		}
	}
	n := netChange{kind: k, id: id}
	known := false
	for revision, c := range d.log.Of(k.Kind(), id) {
		if revision.Revision <= min(d.from, d.to) || revision.Revision > max(d.from, d.to) {
			continue
		}
		if !known {
			n.before, known = c.Old, true
		}
		n.after = c.New
	}
	if known {
		return d.add(ctx, n)
	}
	// It did not change in between, so it exists in both revisions or in neither.
	tx, err := d.log.At(d.to)
	if err != nil {
		return err
	}
	if k.Get(tx, id) == nil {
		return notFound(k, r)
	}
	return nil
}

func notFound(k *store.AnyTable, r *holdfast.DiffRequest) error {
	return errkind.New(errkind.NotFound, "not found in either revision, nor between them").
		On(k.Noun(), subject(r))
}

// fromBeforeLastChange sets d.from to the revision before the object's last change. Changes after d.to do not count.
func (d *diff) fromBeforeLastChange(k *store.AnyTable, id string, r *holdfast.DiffRequest) error {
	last := uint64(0)
	for revision := range d.log.Of(k.Kind(), id) {
		if revision.Revision <= d.to {
			last = revision.Revision
		}
	}
	if last > 0 {
		d.from = last - 1
		return nil
	}
	last = d.lastSpec(k, id)
	if last > 0 { // the log has forgotten the last change, but not what the spec was before
		d.from = last - 1
		return nil
	}
	tx, err := d.log.At(d.to)
	if err != nil {
		return err
	}
	o := k.Get(tx, id)
	if o == nil {
		return notFound(k, r)
	}
	meta := o.GetMeta()
	if err := d.log.Check(meta.Version.Index - 1); err != nil {
		return errkind.Naming(err, k.Noun(), subject(r))
	}
	return errkind.New(errkind.Internal, "revision %d changed the object, but is missing from the change log", meta.Version.Index).
		On(k.Noun(), id)
}

// resolve returns the ID of the object to compare. If the request has a name, that is the object that has the name in
// revision to, or else in revision from, or else the last one that had it before.
func (d *diff) resolve(k *store.AnyTable, r *holdfast.DiffRequest) (string, error) {
	if r.ID != "" {
		return r.ID, nil
	}
	revisions := []uint64{d.to}
	if r.From != 0 {
		revisions = append(revisions, d.from)
	}
	for _, revision := range revisions {
		tx, err := d.log.At(revision)
		if err != nil {
			return "", err
		}
		o, err := nameIn(d.who, r).Get(tx, k)
		if err == nil {
			return o.GetID(), nil
		}
		if !errkind.Is(err, errkind.NotFound) {
			return "", err
		}
	}
	var had []state.Object // the last one first
	for revision, o := range d.log.Replaced(k.Kind(), d.log.Floor()) {
		if revision <= max(d.from, d.to) && nameIn(d.who, r).Matches(k, o) {
			had = append(had, o)
		}
	}
	if len(had) > 0 {
		return had[0].GetID(), nameIn(d.who, r).CheckOneKind(had)
	}
	return d.everNamed(k, r)
}
