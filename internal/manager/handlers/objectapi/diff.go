package objectapi

import (
	"cmp"
	"context"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// Diff compares two revisions. Its cost depends on the number of changes between them, not on the number of objects.
// The exception is a comparison with the empty store (revision 0), which returns every object.
func (s *Server) Diff(ctx context.Context, r *holdfast.DiffRequest) (*holdfast.DiffResponse, error) {
	who := rights.Of(ctx)
	compared, err := diffKinds(who, r)
	if err != nil {
		return nil, err
	}
	if err := who.CheckRead(compared...); err != nil {
		return nil, err
	}
	log, token, err := s.beginDiff(ctx, r)
	if err != nil {
		return nil, err
	}
	d := diff{
		server: s, who: who, kinds: compared, log: log, from: r.From, to: cmp.Or(r.To, log.Revision()),
		limit: pageLimit(r.Limit, maxPage),
	}
	if token != nil {
		d.from, d.to, d.after = token.from, token.to, *token
	}
	past := d.past(r)
	if err := d.check(r.From == 0); err != nil && (!past || max(d.from, d.to) > log.Revision()) {
		return nil, err
	}
	switch {
	case r.ID != "" && who.HidesHistory(log, compared[0], r.ID):
		err = notFound(compared[0], r)
	case past:
		err = d.specs(ctx, r)
	case r.ID != "" || r.Name != "":
		err = d.object(ctx, r)
	case r.From == 0:
		err = d.all(ctx)
	default:
		err = d.changed(ctx)
	}
	if err != nil {
		return nil, err
	}
	d.resp.From, d.resp.To = d.from, d.to
	return &d.resp, nil
}

// past reports whether a comparison needs the versions of specs, because a revision is below the floor.
func (d *diff) past(r *holdfast.DiffRequest) bool {
	if len(d.kinds) == 1 && d.kinds[0].Describe().Passing {
		return false
	}
	floor := d.log.Floor()
	return d.from != 0 && d.from < floor || d.to < floor && (d.from != 0 || r.ID != "" || r.Name != "")
}

// diffKinds returns the tables of the kinds that a request compares, in order.
func diffKinds(who *rights.Rights, r *holdfast.DiffRequest) ([]*store.AnyTable, error) {
	many := r.ID == "" && r.Name == "" && r.ResourceKind == ""
	if many && r.Kind == holdfast.Kind_KIND_UNSPECIFIED {
		return store.Tables(), nil
	}
	if many {
		k, err := query.Table("kind", r.Kind)
		return []*store.AnyTable{k}, err
	}
	k, err := named(who, r)
	return []*store.AnyTable{k}, err
}

// beginDiff returns the log to compare with, and the position after which the page begins, which is nil for the first
// page.
func (s *Server) beginDiff(ctx context.Context, r *holdfast.DiffRequest) (store.Log, *diffToken, error) {
	if r.Continue == "" {
		tx, err := s.reader.Read(ctx)
		if err != nil {
			return store.Log{}, nil, err
		}
		log, err := logOf(tx)
		return log, nil, err
	}
	token, err := decodeDiffToken(r.Continue)
	if err != nil {
		return store.Log{}, nil, err
	}
	if r.From != 0 && r.From != token.from || r.To != 0 && r.To != token.to {
		return store.Log{}, nil, errkind.Field("continue", "belongs to a comparison of revision %d with %d", token.from, token.to).
			WithHint("leave it out to start a new comparison")
	}
	tx, err := query.At(ctx, s.reader, s.store, max(token.from, token.to))
	if err != nil {
		return store.Log{}, nil, err
	}
	log, err := logOf(tx)
	return log, &token, err
}

// diff builds the reply to a Diff.
type diff struct {
	server   *Server
	who      *rights.Rights
	kinds    []*store.AnyTable
	log      store.Log
	from, to uint64
	after    diffToken // the page begins after this object
	limit    int

	resp  holdfast.DiffResponse
	bytes int
}

// check fails if the log no longer, or not yet, has one of the revisions. The empty store can always be compared
// with.
func (d *diff) check(fromNothing bool) error {
	if err := d.log.Check(d.to); err != nil || fromNothing {
		return err
	}
	return d.log.Check(d.from)
}

// netChange is an object in the first and in the second revision. It is nil where it does not exist.
type netChange struct {
	kind          *store.AnyTable
	id            string
	before, after state.Object
}

// differs reports whether anything but the meta fields differs.
func (n netChange) differs() bool {
	if n.before == nil || n.after == nil {
		return n.before != n.after
	}
	return !n.kind.Describe().Same(n.before, n.after)
}

// changed adds the objects that differ between the two revisions, according to the log.
func (d *diff) changed(ctx context.Context) error {
	var compared store.KindSet
	for _, k := range d.kinds {
		compared |= store.Kinds(k.Kind())
	}
	for c := range d.log.NetChanges(compared, min(d.from, d.to), max(d.from, d.to)) {
		if c.Object() == nil {
			continue
		}
		if err := d.add(ctx, netChange{kind: store.TableOf(c.Kind), id: c.Object().GetID(), before: c.Old, after: c.New}); err != nil {
			return err
		}
	}
	return nil
}

// add adds an object to the reply if it differs. Once the page is full, the object is only counted.
func (d *diff) add(ctx context.Context, n netChange) error {
	if d.from > d.to {
		n.before, n.after = n.after, n.before
	}
	if d.who.Hides(n.before) || d.who.Hides(n.after) || !n.differs() || d.onEarlierPage(n.kind.Kind(), n.id) {
		return nil
	}
	if d.resp.Remaining > 0 || len(d.resp.Objects) == d.limit {
		d.countRemaining(1)
		return nil
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	described := &holdfast.ObjectDiff{Kind: n.kind.Kind(), ID: n.id, Action: actionOf(n.before, n.after)}
	last := cmp.Or(n.after, n.before)
	described.Name, described.ResourceKind = n.kind.Describe().Name(last), kinds.ResourceKind(last)
	if described.Action == holdfast.Action_ACTION_UPDATE {
		var err error
		if described.Fields, err = d.server.changedFields(ctx, n.kind, n.before, n.after); err != nil {
			return err
		}
	}
	if config, ok := n.after.(*api.Config); ok && d.from != 0 {
		described.Fields = append(described.Fields, replacedData(ctx, d.log, config, d.from)...)
	}
	d.bytes += described.Size()
	if d.bytes > d.server.pageBytes && len(d.resp.Objects) > 0 {
		d.countRemaining(1)
		return nil
	}
	d.resp.Objects = append(d.resp.Objects, described)
	return nil
}

// countRemaining counts n objects that do not fit into the page, and sets the token for the next one.
func (d *diff) countRemaining(n uint64) {
	d.resp.Remaining += n
	if d.resp.Remaining > 0 && d.resp.Continue == "" {
		last := d.resp.Objects[len(d.resp.Objects)-1]
		d.resp.Continue = diffToken{from: d.from, to: d.to, kind: last.Kind, id: last.ID}.encode()
	}
}

// onEarlierPage reports whether an object was on an earlier page, or comes before its position.
func (d *diff) onEarlierPage(kind holdfast.Kind, id string) bool {
	return kind < d.after.kind || kind == d.after.kind && id <= d.after.id
}

// all compares with the empty store, so it adds every object.
func (d *diff) all(ctx context.Context) error {
	tx, err := d.log.At(d.to)
	if err != nil {
		return err
	}
	for _, k := range d.kinds {
		if k.Kind() < d.after.kind {
			continue
		}
		after := ""
		if k.Kind() == d.after.kind {
			after = d.after.id
		}
		for o := range k.After(tx, after) {
			if err := d.add(ctx, netChange{kind: k, id: o.GetID(), after: o}); err != nil {
				return err
			}
		}
	}
	return nil
}
