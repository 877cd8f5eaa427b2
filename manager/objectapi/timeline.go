package objectapi

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/manager/internal/auth/rights"
	"holdfast/manager/state/store"
)

// place is a position in a timeline. New changes only add to its beginning, so its pages need not be read at one revision.
type place struct {
	revision, kind uint64
	id             string
}

func placeOf(c store.SpecChange) place {
	return place{revision: c.Revision, kind: uint64(c.Table.Kind()), id: c.ID} //nolint:gosec // kinds are positive
}

func (p place) compare(q place) int {
	return cmp.Or(cmp.Compare(q.revision, p.revision), cmp.Compare(p.kind, q.kind), cmp.Compare(p.id, q.id))
}

// timeline answers a History with the field timeline.
func (s *Server) timeline(ctx context.Context, r *holdfast.HistoryRequest) (*holdfast.HistoryResponse, error) {
	tables, err := timelineTables(r)
	if err != nil {
		return nil, err
	}
	who := rights.Of(ctx)
	if err := who.CheckRead(tables...); err != nil {
		return nil, err
	}
	var after place
	if r.Continue != "" {
		if after.id, err = decodeToken(tokenTimeline, r.Continue, &after.revision, &after.kind); err != nil {
			return nil, err
		}
	}
	tx, err := s.reader.Read(ctx)
	if err != nil {
		return nil, err
	}
	log, err := logOf(tx)
	if err != nil {
		return nil, err
	}
	var all []store.SpecChange
	for _, t := range tables {
		for c := range log.SpecChanges(t, r.ID) {
			isOnPage := r.Continue == "" || placeOf(c).compare(after) > 0
			if isOnPage && selects(r.Timeline, c) && (who.SeesAll() || who.Sees(c.Version().Object)) {
				all = append(all, c)
			}
		}
	}
	slices.SortFunc(all, func(a, b store.SpecChange) int { return placeOf(a).compare(placeOf(b)) })
	return s.timelinePage(ctx, log, r, all)
}

// timelineTables returns the kinds that a timeline covers. Those that only the managers write are left out.
func timelineTables(r *holdfast.HistoryRequest) (all []*store.AnyTable, _ error) {
	if r.Name != "" {
		return nil, errkind.Field("name", "cannot be used together with a timeline").WithHint("use timeline.text")
	}
	for _, k := range kinds.All() {
		if !k.Passing && !k.ReadOnly && (r.Kind == k.Number || r.Kind == holdfast.Kind_KIND_UNSPECIFIED) {
			all = append(all, store.TableOf(k.Number))
		}
	}
	if len(all) == 0 {
		return nil, errkind.Field("kind", "%v has no timeline", r.Kind)
	}
	return all, nil
}

func selects(t *holdfast.Timeline, c store.SpecChange) bool {
	if t.Action != holdfast.Action_ACTION_UNSPECIFIED && t.Action != c.Action() {
		return false
	}
	if t.Actor == "" && t.Text == "" {
		return true
	}
	has := func(text, part string) bool { return strings.Contains(strings.ToLower(text), strings.ToLower(part)) }
	actor, message := c.By()
	return has(actor, t.Actor) && (has(message, t.Text) || has(c.Name(), t.Text))
}

func (s *Server) timelinePage(
	ctx context.Context, log store.Log, r *holdfast.HistoryRequest, all []store.SpecChange,
) (*holdfast.HistoryResponse, error) {
	resp := &holdfast.HistoryResponse{Revision: log.Revision(), Floor: log.Floor()}
	bytes := 0
	for i, c := range all {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		h := history{server: s, kind: c.Table, log: log, fields: r.Fields}
		described, err := h.describeSpec(ctx, version{revision: c.Revision, id: c.ID, spec: new(c.Version())})
		if err != nil {
			return nil, err
		}
		if config := described.Object.GetConfig(); config != nil && r.Fields && described.Action != holdfast.Action_ACTION_REMOVE {
			described.Fields = append(described.Fields, replacedData(ctx, log, config, c.Revision-1)...)
		}
		bytes += described.Size()
		if i == pageLimit(r.Limit, maxPage) || i > 0 && bytes > s.pageBytes {
			last := placeOf(all[i-1])
			resp.Continue = encodeToken(tokenTimeline, last.id, last.revision, last.kind)
			break
		}
		resp.Versions = append(resp.Versions, described)
	}
	return resp, addOutcomes(log, resp.Versions)
}
