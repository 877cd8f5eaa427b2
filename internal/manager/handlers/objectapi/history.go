package objectapi

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/manager/server/query"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// History returns the versions of one object, of all objects that have or had a name, or of a timeline.
func (s *Server) History(ctx context.Context, r *holdfast.HistoryRequest) (*holdfast.HistoryResponse, error) {
	if r.Timeline != nil {
		return s.timeline(ctx, r)
	}
	who := rights.Of(ctx)
	k, err := named(who, r)
	if err != nil {
		return nil, err
	}
	tx, token, err := s.beginHistory(ctx, r.Continue)
	if err != nil {
		return nil, err
	}
	log, err := logOf(tx)
	if err != nil {
		return nil, err
	}
	h := history{server: s, kind: k, log: log, tx: tx, floor: log.Floor(), ids: []string{r.ID}, fields: r.Fields}
	if token != nil { // the manager that made the token may have compacted more
		h.floor = max(h.floor, token.floor)
	}
	if r.Name != "" {
		if h.ids, err = everNamed(h.tx, log, k, nameIn(who, r), h.floor); err != nil {
			return nil, err
		}
	}
	h.ids = slices.DeleteFunc(h.ids, func(id string) bool { return who.HidesHistory(log, k, id) })
	if err := h.check(token, r.NewestFirst); err != nil {
		return nil, err
	}
	versions := h.versions(r.NewestFirst)
	if len(versions) == 0 {
		return nil, errkind.New(errkind.NotFound,
			"not found in the current state or in the history, which begins at revision %d", h.floor).
			On(k.Noun(), subject(r))
	}
	return h.page(ctx, h.rest(versions, token, r.NewestFirst), pageLimit(r.Limit, maxPage))
}

// beginHistory returns the view for a page, and the position after which the page begins, which is nil for the first
// page.
func (s *Server) beginHistory(ctx context.Context, continued string) (store.ReadTx, *historyToken, error) {
	if continued == "" {
		tx, err := s.reader.Read(ctx)
		return tx, nil, err
	}
	token, err := decodeHistoryToken(continued)
	if err != nil {
		return nil, nil, err
	}
	tx, err := query.At(ctx, s.reader, s.store, token.revision)
	return tx, &token, err
}

// history builds the reply to a History.
type history struct {
	server *Server
	kind   *store.AnyTable
	log    store.Log
	tx     store.ReadTx // the newest state that the reply covers
	floor  uint64       // the oldest revision that it covers
	ids    []string
	fields bool
}

// version identifies a version of an object.
type version struct {
	revision uint64
	id       string
	spec     *store.Version // set if the revision is below the floor, and the version of the spec is kept
}

func (v version) compare(w version) int {
	return cmp.Or(cmp.Compare(v.revision, w.revision), cmp.Compare(v.id, w.id))
}

// versions returns all versions, in order: those of specs below the floor, the one that was current at the floor, and those in the
// log.
func (h history) versions(newestFirst bool) []version {
	var all []version
	for _, id := range h.ids {
		all = append(all, h.belowFloor(id)...)
		for r := range h.log.Of(h.kind.Kind(), id) {
			if r.Revision > h.floor {
				all = append(all, version{revision: r.Revision, id: id})
			}
		}
	}
	slices.SortFunc(all, func(a, b version) int {
		if newestFirst {
			a, b = b, a
		}
		return a.compare(b)
	})
	return all
}

func (h history) belowFloor(id string) (all []version) {
	last := uint64(0)
	for v := range h.log.Versions(h.kind, id) {
		if v.Since() <= h.floor {
			all = append(all, version{revision: v.Since(), id: id, spec: &v})
			last = v.Since()
		}
		if v.Removal != nil && v.Until <= h.floor {
			all = append(all, version{revision: v.Until, id: id, spec: &v})
		}
	}
	if o := h.base(id); o != nil {
		if meta := o.GetMeta(); h.kind.Describe().Passing || meta.SpecVersion.Index > last {
			all = append(all, version{revision: meta.Version.Index, id: id})
		}
	}
	return all
}

// base returns an object as it was at the floor, or nil if it did not exist.
func (h history) base(id string) state.Object {
	for r, c := range h.log.Of(h.kind.Kind(), id) {
		if r.Revision > h.floor {
			return c.Old
		}
	}
	return h.kind.Get(h.tx, id)
}

// check fails if a history cannot continue after token, because versions that follow it were compacted since, or
// because compaction changed which objects had the name.
func (h history) check(token *historyToken, newestFirst bool) error {
	if token == nil || token.floor == h.floor {
		return nil
	}
	lost := token.last < h.floor || newestFirst && token.last == h.floor
	if lost || token.objects != checksum(h.ids) {
		return h.log.Check(token.floor)
	}
	return nil
}

// rest returns the versions after the token's.
func (history) rest(versions []version, token *historyToken, newestFirst bool) []version {
	if token == nil {
		return versions
	}
	last := version{revision: token.last, id: token.id}
	i := slices.IndexFunc(versions, func(v version) bool {
		c := v.compare(last)
		return c > 0 && !newestFirst || c < 0 && newestFirst
	})
	if i < 0 {
		return nil
	}
	return versions[i:]
}

// page returns the reply with as many of the versions as fit.
func (h history) page(ctx context.Context, versions []version, limit int) (*holdfast.HistoryResponse, error) {
	resp := &holdfast.HistoryResponse{Revision: h.log.Revision(), Floor: h.floor}
	bytes := 0
	for i, v := range versions {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		var described *holdfast.Version
		if i < limit {
			var err error
			if described, err = h.describe(ctx, v); err != nil {
				return nil, err
			}
			bytes += described.Size()
		}
		if i == limit || i > 0 && bytes > h.server.pageBytes {
			last := versions[i-1]
			resp.Continue = historyToken{
				revision: h.log.Revision(), floor: h.floor, objects: checksum(h.ids), last: last.revision, id: last.id,
			}.encode()
			break
		}
		resp.Versions = append(resp.Versions, described)
	}
	return resp, addOutcomes(h.log, resp.Versions)
}

// describe returns the description of one version.
func (h history) describe(ctx context.Context, v version) (*holdfast.Version, error) {
	switch {
	case v.spec != nil:
		return h.describeSpec(ctx, v)
	case v.revision <= h.floor:
		return h.describeCompacted(v)
	}
	r, _ := h.log.Get(v.revision)
	c, ok := r.Change(h.kind.Kind(), v.id)
	if !ok {
		return nil, errkind.New(errkind.Internal, "is missing from revision %d in the change log", v.revision).On(h.kind.Noun(), v.id)
	}
	described := &holdfast.Version{
		Revision: r.Revision, Action: actionOf(c.Old, c.New), Object: query.Public(c.Object()),
		At: store.Timestamp(r.At), Actor: r.Request.Caller, Message: r.Request.Message, Number: h.number(c.Object()),
		Step: stepOf(r.Request, c),
	}
	if h.fields && described.Action == holdfast.Action_ACTION_UPDATE {
		var err error
		if described.Fields, err = h.server.changedFields(ctx, h.kind, c.Old, c.New); err != nil {
			return nil, err
		}
	}
	return described, nil
}

// number returns the number of the version of an object's spec, or 0 if the kind has no versions.
func (h history) number(o state.Object) uint64 {
	if h.kind.Describe().Passing {
		return 0
	}
	meta := o.GetMeta()
	return meta.Generation
}

// describeSpec returns the description of a version of a spec from below the floor, or of the object's removal after it.
func (h history) describeSpec(ctx context.Context, v version) (*holdfast.Version, error) {
	o, removal := v.spec.Object, v.spec.Removal
	meta := o.GetMeta()
	described := &holdfast.Version{
		Revision: v.revision, Number: meta.Generation, Action: holdfast.Action_ACTION_UPDATE, Object: query.Public(o),
		At: store.SpecAt(&meta), Actor: meta.SpecActor, Message: meta.SpecMessage,
	}
	switch {
	case removal != nil && v.revision == v.spec.Until:
		described.Action, described.At, described.Actor, described.Message = holdfast.Action_ACTION_REMOVE, removal.At, removal.Actor, removal.Message
	case meta.CreatedVersion.Index == v.revision:
		described.Action = holdfast.Action_ACTION_CREATE
	case h.fields:
		before, ok := h.log.Version(h.kind, v.id, meta.Generation-1)
		if !ok {
			break
		}
		var err error
		if described.Fields, err = h.server.changedFields(ctx, h.kind, before.Object, o); err != nil {
			return nil, err
		}
	}
	return described, nil
}

// describeCompacted returns the description of a version that was current at the floor. Its log entry is gone, so the
// action is derived from the object's meta fields.
func (h history) describeCompacted(v version) (*holdfast.Version, error) {
	o := h.base(v.id)
	if o == nil {
		return nil, errkind.New(errkind.Internal, "did not exist at the oldest revision in the change log").On(h.kind.Noun(), v.id)
	}
	meta := o.GetMeta()
	action := holdfast.Action_ACTION_UPDATE
	if meta.CreatedVersion.Index == meta.Version.Index {
		action = holdfast.Action_ACTION_CREATE
	}
	return &holdfast.Version{
		Revision: v.revision, Action: action, Object: query.Public(o), At: meta.UpdatedAt, Compacted: true, Number: h.number(o),
	}, nil
}

// actionOf returns the action that turned one version of an object into the next.
func actionOf(before, after state.Object) holdfast.Action {
	switch {
	case before == nil:
		return holdfast.Action_ACTION_CREATE
	case after == nil:
		return holdfast.Action_ACTION_REMOVE
	}
	return holdfast.Action_ACTION_UPDATE
}

// changedFields returns the fields in which two versions of an object differ. Their values are redacted for the caller.
func (s *Server) changedFields(ctx context.Context, k *store.AnyTable, before, after state.Object) ([]holdfast.FieldDiff, error) {
	shownBefore, errBefore := shownTo(ctx, before)
	shownAfter, errAfter := shownTo(ctx, after)
	if err := errors.Join(errBefore, errAfter); err != nil {
		return nil, err
	}
	fields, err := s.differ.Diff(before, after, shownBefore, shownAfter)
	if err != nil {
		return nil, errkind.New(errkind.Internal, "its versions cannot be compared: %v", err).On(k.Noun(), after.GetID())
	}
	out := make([]holdfast.FieldDiff, len(fields))
	for i, f := range fields {
		out[i] = holdfast.FieldDiff{Path: f.Path, Old: f.Old, New: f.New, Secret: f.Secret}
	}
	return out, nil
}

// shownTo returns an object without what the caller may not see.
func shownTo(ctx context.Context, o state.Object) (state.Object, error) {
	o = query.Redact(o)
	caller := call.CallerFrom(ctx)
	if !caller.IsViewer() {
		return o, nil
	}
	redacted, err := rights.RedactForViewer(caller, nil, o)
	o, _ = redacted.(state.Object)
	return o, err
}
