package objectapi

import (
	"context"
	"errors"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/manager/server/query"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// Limits of a page. An object has at most 1 MiB, so a page stays well below the 64 MiB that a reply may have.
const (
	maxPage      = 10_000
	maxPageBytes = 32 << 20
)

// Limits of a message of a Scan. Even with the largest object, a message stays below the 4 MiB that gRPC clients accept
// by default.
const (
	scanPage      = 1000
	scanPageBytes = 2 << 20
)

// pageLimit returns the maximum number of objects in a page: the one that the client asked for, but no more than
// most.
func pageLimit(asked uint32, most int) int {
	if asked > 0 && int64(asked) < int64(most) {
		return int(asked)
	}
	return most
}

// List returns a page of the objects that match a selector, in the requested order. All pages of a list show the
// revision of the first one.
func (s *Server) List(ctx context.Context, r *holdfast.ListRequest) (*holdfast.ListResponse, error) {
	k, err := query.Table("kind", r.Kind)
	if err != nil {
		return nil, err
	}
	who := rights.Of(ctx)
	if r.Kind == holdfast.Kind_KIND_CLUSTER && !who.SeesAll() {
		return s.formatOnly(ctx)
	}
	tx, after, err := s.open(ctx, k, r)
	if err != nil {
		return nil, err
	}
	resp, _, err := s.page(tx, who, k, r, after)
	return resp, err
}

// open returns the state for a page of a list, and the ID after which the page starts.
func (s *Server) open(ctx context.Context, k *store.AnyTable, r *holdfast.ListRequest) (tx store.ReadTx, after string, err error) {
	tx, after, err = query.Open(ctx, s.reader, s.store, r.Continue)
	if r.Specs && errkind.Is(err, errkind.OutOfRange) && !k.Describe().Passing {
		tx, err = s.specsThen(ctx, k, err)
	}
	return tx, after, err
}

// specsThen returns a view of the specs from the revision that an error is about, as far as they are kept.
func (s *Server) specsThen(ctx context.Context, k *store.AnyTable, compacted error) (store.ReadTx, error) {
	e, ok := errors.AsType[*errkind.Error](compacted)
	if !ok || e.Seen >= e.Now { // the revision is in the future
		return nil, compacted
	}
	tx, err := s.reader.Read(metadata.NewIncomingContext(ctx, nil)) // now, and not at that revision
	if err != nil {
		return nil, err
	}
	log, err := logOf(tx)
	if err != nil {
		return nil, err
	}
	var specs []state.Object
	for _, id := range log.ChangedSpecs(k, 0) {
		if o, known := log.SpecAt(k, id, e.Seen); known && o != nil {
			specs = append(specs, o)
		}
	}
	return log.Specs(k, e.Seen, specs), nil
}

// listOf returns the query for a request.
func (s *Server) listOf(tx store.ReadTx, who *rights.Rights, k *store.AnyTable, r *holdfast.ListRequest, after string) (query.List, error) {
	f, err := who.Select(k, "selector", &r.Selector)
	// With a forged token, the start of the page would show how the name of another object is sorted.
	if err == nil && after != "" && r.Sort != holdfast.Sort_SORT_ID && !who.SeesAll() && who.Version(tx, k, after) == 0 {
		err = query.ErrToken()
	}
	l := query.List{Filter: f, Sort: r.Sort, Descending: r.Descending, Start: r.StartName, End: r.EndName, After: after}
	// Below the floor, a view has only the specs that are still kept, so its order may not be that of the revision.
	if log, ok := store.LogOf(tx); after != "" && ok && tx.Revision() >= log.Floor() {
		l.Orders = &s.orders
		l.Selection = &holdfast.ListRequest{
			Selector: r.Selector, Sort: r.Sort, Descending: r.Descending, StartName: r.StartName, EndName: r.EndName,
			Continue: who.Key(), // callers with other rights have other lists
		}
	}
	return l, err
}

// page returns one page of a list, and the size of its objects.
func (s *Server) page(tx store.ReadTx, who *rights.Rights, k *store.AnyTable, r *holdfast.ListRequest, after string,
) (resp *holdfast.ListResponse, bytes int, err error) {
	list, err := s.listOf(tx, who, k, r, after)
	if err != nil {
		return nil, 0, err
	}
	if r.CountOnly {
		n, err := list.Count(tx)
		return &holdfast.ListResponse{Revision: tx.Revision(), Remaining: n}, 0, err
	}
	m := message{limit: pageLimit(r.Limit, maxPage), maxBytes: s.pageBytes}
	all, total, err := find(tx, list, r, m.limit)
	if err != nil {
		return nil, 0, err
	}
	m.objects = make([]*holdfast.Object, 0, min(total, maxPage))
	for o := range all {
		if !m.add(o) {
			break
		}
	}
	return m.reply(tx.Revision(), total), m.bytes, nil
}

// Scan streams all pages of a List. It keeps its view until the end, so a compaction does not interrupt it.
func (s *Server) Scan(r *holdfast.ListRequest, stream grpc.ServerStreamingServer[holdfast.ListResponse]) error {
	ctx := stream.Context()
	who := rights.Of(ctx)
	k, err := query.Table("kind", r.Kind)
	if err != nil {
		return err
	}
	tx, after, err := s.open(ctx, k, r)
	if err != nil {
		return err
	}
	if r.CountOnly {
		resp, _, err := s.page(tx, who, k, r, after)
		if err != nil {
			return err
		}
		return stream.Send(resp)
	}
	list, err := s.listOf(tx, who, k, r, after)
	if err != nil {
		return err
	}
	all, left, err := find(tx, list, r, 0)
	if err != nil {
		return err
	}
	empty := message{limit: pageLimit(r.Limit, scanPage), maxBytes: min(s.pageBytes, scanPageBytes)}
	m := empty
	for o := range all {
		if err := ctx.Err(); err != nil { // Send does not always report this
			return err
		}
		if m.add(o) {
			continue
		}
		resp := m.reply(tx.Revision(), left)
		if err := stream.Send(resp); err != nil {
			return err
		}
		left, m = resp.Remaining, empty
		m.add(o)
	}
	return stream.Send(m.reply(tx.Revision(), left)) // even if it is empty, since it has the revision
}
