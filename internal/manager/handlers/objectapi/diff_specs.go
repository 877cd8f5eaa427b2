package objectapi

import (
	"context"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/manager/server/query"
	"holdfast/manager/state/store"
)

// specs compares the specs of objects, for revisions that are below the floor.
func (d *diff) specs(ctx context.Context, r *holdfast.DiffRequest) error {
	d.resp.Specs = true
	if r.ID != "" || r.Name != "" {
		return d.spec(ctx, r)
	}
	for _, k := range d.kinds {
		if k.Describe().Passing {
			continue
		}
		for _, id := range d.log.ChangedSpecs(k, min(d.from, d.to)) {
			if d.who.HidesVersions(d.log, k, id) {
				continue
			}
			n, known := d.specsOf(k, id)
			if !known {
				d.resp.Unknown++
				continue
			}
			if err := d.add(ctx, n); err != nil {
				return err
			}
		}
	}
	return nil
}

// spec compares the specs of a single object.
func (d *diff) spec(ctx context.Context, r *holdfast.DiffRequest) error {
	k := d.kinds[0]
	id := r.ID
	if id == "" {
		var err error
		if id, err = d.everNamed(k, r); err != nil {
			return err
		}
	}
	if d.from == 0 {
		last := d.lastSpec(k, id)
		if last == 0 {
			return notFound(k, r)
		}
		d.from = last - 1
	}
	n, known := d.specsOf(k, id)
	switch {
	case !known:
		return errkind.Naming(d.log.Check(min(d.from, d.to)), k.Noun(), id)
	case n.before == nil && n.after == nil && d.lastSpec(k, id) <= min(d.from, d.to): // and not between them
		return notFound(k, r)
	}
	return d.add(ctx, n)
}

// everNamed returns the ID of the object that has the name of a request in revision to, or else in revision from.
func (d *diff) everNamed(k *store.AnyTable, r *holdfast.DiffRequest) (string, error) {
	tx, err := d.log.At(d.log.Revision())
	if err != nil {
		return "", err
	}
	ids, err := everNamed(tx, d.log, k, nameIn(d.who, r), d.log.Revision())
	if err != nil {
		return "", err
	}
	for _, revision := range []uint64{d.to, d.from} {
		for _, id := range ids {
			if o, known := d.log.SpecAt(k, id, revision); known && o != nil && nameIn(d.who, r).Matches(k, o) {
				return id, nil
			}
		}
	}
	if len(ids) == 0 {
		return "", notFound(k, r)
	}
	if o, err := nameIn(d.who, r).Get(tx, k); err == nil {
		return o.GetID(), nil
	}
	return ids[len(ids)-1], nil
}

// lastSpec returns the last revision up to d.to that changed the spec of an object or removed it, or 0 if none is known.
func (d *diff) lastSpec(k *store.AnyTable, id string) (last uint64) {
	for v := range d.log.Versions(k, id) {
		if v.Since() <= d.to {
			last = v.Since()
		}
		if v.Removal != nil && v.Until <= d.to {
			last = v.Until
		}
	}
	return last
}

// specsOf returns the specs of an object in both revisions, in the order of the revisions. known is false if one of them is no longer
// kept.
func (d *diff) specsOf(k *store.AnyTable, id string) (n netChange, known bool) {
	before, ok := d.log.SpecAt(k, id, min(d.from, d.to))
	after, also := d.log.SpecAt(k, id, max(d.from, d.to))
	return netChange{kind: k, id: id, before: before, after: after}, ok && also
}

// FindRevision returns the revision of a time, or of a version of an object's spec.
func (s *Server) FindRevision(ctx context.Context, r *holdfast.FindRevisionRequest) (*holdfast.FindRevisionResponse, error) {
	if (r.At == nil) == (r.ID == "") {
		return nil, errkind.Field("at", "either this field or an object ID must be set, but not both")
	}
	tx, err := s.reader.Read(ctx)
	if err != nil {
		return nil, err
	}
	log, err := logOf(tx)
	if err != nil {
		return nil, err
	}
	if r.At != nil {
		return &holdfast.FindRevisionResponse{Revision: log.RevisionAt(store.Time(r.At))}, nil
	}
	k, err := query.Table("kind", r.Kind)
	if err != nil {
		return nil, err
	}
	who := rights.Of(ctx)
	if err := who.CheckRead(k); err != nil {
		return nil, err
	}
	if v, ok := log.Version(k, r.ID, r.Number); ok && who.Sees(v.Object) {
		return &holdfast.FindRevisionResponse{Revision: v.Since()}, nil
	}
	return nil, noVersion(k, r.ID, r.Number)
}
