package objectapi

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/model/kinds"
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

// event is a change in a timeline.
type event struct {
	place
	spec *store.SpecChange // nil for a step
}

func compareEvents(a, b event) int { return a.compare(b.place) }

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
	var all []event
	for _, t := range tables {
		for c := range log.SpecChanges(t, r.ID) {
			isOnPage := r.Continue == "" || placeOf(c).compare(after) > 0
			if isOnPage && selects(r.Timeline, c) && (who.SeesAll() || who.Sees(c.Version().Object)) {
				all = append(all, event{placeOf(c), &c})
			}
		}
	}
	slices.SortFunc(all, compareEvents)

	hasUpdates := r.Timeline.Action == holdfast.Action_ACTION_UNSPECIFIED || r.Timeline.Action == holdfast.Action_ACTION_UPDATE
	if r.Timeline.Steps && hasUpdates && slices.Contains(tables, store.Services.AnyTable) {
		all = withSteps(log, r, all, after)
	}
	return s.timelinePage(ctx, log, r, all)
}

// withSteps adds the steps to the sorted events that follow a place. It reads only the part of the log that the next page can cover.
func withSteps(log store.Log, r *holdfast.HistoryRequest, all []event, after place) []event {
	begin, end := log.Floor(), log.Revision()
	if r.Continue != "" {
		end = after.revision
	}
	if limit := pageLimit(r.Limit, maxPage); len(all) > limit {
		begin = max(begin, all[limit].revision-1)
	}
	if begin >= end {
		return all
	}

	for _, p := range stepsBetween(log, r, begin, end) {
		if r.Continue == "" || p.compare(after) > 0 {
			all = append(all, event{place: p})
		}
	}
	slices.SortFunc(all, compareEvents)
	return all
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
	actor, message := c.By()
	return hasTexts(t, actor, message, c.Name())
}

func hasTexts(t *holdfast.Timeline, actor, message, name string) bool {
	has := func(text, part string) bool { return strings.Contains(strings.ToLower(text), strings.ToLower(part)) }
	return has(actor, t.Actor) && (has(message, t.Text) || has(name, t.Text))
}

func (s *Server) describeEvent(ctx context.Context, log store.Log, e event, fields bool) (*holdfast.Version, error) {
	if e.spec == nil {
		h := history{server: s, kind: store.Services.AnyTable, log: log, floor: log.Floor()}
		return h.describe(ctx, version{revision: e.revision, id: e.id})
	}
	h := history{server: s, kind: e.spec.Table, log: log, fields: fields}
	return h.describeSpec(ctx, version{revision: e.revision, id: e.id, spec: new(e.spec.Version())})
}

func (s *Server) timelinePage(
	ctx context.Context, log store.Log, r *holdfast.HistoryRequest, all []event,
) (*holdfast.HistoryResponse, error) {
	resp := &holdfast.HistoryResponse{Revision: log.Revision(), Floor: log.Floor()}
	bytes := 0
	for i, c := range all {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		described, err := s.describeEvent(ctx, log, c, r.Fields)
		if err != nil {
			return nil, err
		}
		if config := described.Object.GetConfig(); config != nil && r.Fields && described.Action != holdfast.Action_ACTION_REMOVE {
			described.Fields = append(described.Fields, replacedData(ctx, log, config, c.revision-1)...)
		}
		bytes += described.Size()
		if i == pageLimit(r.Limit, maxPage) || i > 0 && bytes > s.pageBytes {
			last := all[i-1]
			resp.Continue = encodeToken(tokenTimeline, last.id, last.revision, last.kind)
			break
		}
		resp.Versions = append(resp.Versions, described)
	}
	return resp, addOutcomes(log, resp.Versions)
}
