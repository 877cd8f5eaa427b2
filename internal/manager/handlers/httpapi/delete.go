package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// deletion removes the items that a selector matches, in as few transactions as their limits allow.
//
// It spares the items that are created after it has begun. Its first transaction has the idempotency key, so a retry knows when that was.
type deletion struct {
	client *client.Client
	list   *holdfast.ListRequest // for the next batch
	began  uint64                // revision; 0 before the first list

	hasSelector bool
	changed     int // how many items it has removed or marked
	result      deleted
}

// deleted is the answer to a deletion.
type deleted struct {
	Revision uint64 `json:"revision,string"`
	Deleted  int    `json:"deleted"`
	Deleting int    `json:"deleting,omitempty"` // the items that still wait for their finalizers or their children
}

func (s *Server) deleteItems(ctx context.Context, q *request) error {
	selector, err := q.selector(q.target.kind)
	if err != nil {
		return err
	}
	if err := q.checkDeletesOnPurpose(); err != nil {
		return err
	}
	if ctx, err = q.withWriteHeaders(ctx); err != nil {
		return err
	}

	d := &deletion{client: s.client, hasSelector: q.query.Has("selector"), list: &holdfast.ListRequest{
		Kind: resources, Selector: selector, Sort: holdfast.Sort_SORT_NAME, KeysOnly: true, Limit: store.MaxOperations,
	}}
	ctx = withKeyFor(ctx, q.line()+q.query.Encode())
	if d.began, err = s.doneAt(ctx); err != nil {
		return err
	}
	if d.began != 0 {
		ctx = client.WithRequestID(ctx, "")
	}

	if err := d.run(ctx); err != nil {
		return d.explain(q, err)
	}
	q.setRevision(d.result.Revision)
	return q.reply(http.StatusOK, d.result)
}

// checkDeletesOnPurpose keeps a variable that was not set from deleting a whole kind.
func (q *request) checkDeletesOnPurpose() error {
	wantsAll, err := q.flag("all")
	if err != nil {
		return err
	}

	for _, name := range []string{"prefix", "selector"} {
		if q.query.Has(name) && strings.TrimSpace(q.query.Get(name)) == "" {
			return errcode.Empty.At(name)
		}
	}
	if selectsSome := q.query.Has("prefix") || q.query.Has("selector"); selectsSome == wantsAll {
		return errkind.New(errkind.Invalid, "to delete several items, give a prefix or a selector, or else all=true")
	}
	return nil
}

func (d *deletion) run(ctx context.Context) error {
	for failures := 0; ; {
		if d.changed > 0 {
			ctx = client.WithRequestID(ctx, "")
		}

		isDone, err := d.removeBatch(ctx)
		isConflict := errkind.Is(err, errkind.OutOfSequence) || errkind.Is(err, errkind.NotFound)
		switch {
		case err == nil && !isDone:
			failures = 0
		case errkind.Is(err, errkind.Limit) && d.list.Limit > minBatch: // the items are too large for one transaction
			d.list.Limit /= 2
		case isConflict && failures < maxAttempts:
			failures++
		case isConflict:
			return errkind.New(errkind.Refused, "other writes kept changing the items").WithHint("try again")
		default:
			return err
		}
	}
}

// minBatch leaves room for one item beside the last one of the batch before, at which each list begins.
const minBatch = 2

func (d *deletion) removeBatch(ctx context.Context) (isLast bool, _ error) {
	page, err := d.client.Objects().List(ctx, d.list)
	if err != nil {
		return false, err
	}
	d.began, d.result.Revision = cmp.Or(d.began, page.Revision), page.Revision

	r, last := &holdfast.TxnRequest{KeysOnly: true}, ""
	for _, o := range page.Objects {
		item := o.GetResource()
		last = item.Annotations.Name
		if item.Meta.CreatedVersion.Index > d.began {
			continue
		}

		// A change can make an item leave a selector, but not a prefix.
		if !d.hasSelector {
			item.Meta.Version.Index = 0
		}
		r.Operations = append(r.Operations, operationFor(item, nil))
	}

	staying, err := d.commit(ctx, r, page.Revision)
	if err != nil {
		return false, err
	}

	// The next list begins at the last name, which two stored items may share. An item that stays must not be counted again.
	d.list.StartName = last
	if slices.Contains(staying, last) {
		d.list.StartName += "\x01"
	}
	return page.Continue == "", nil
}

// commit sends the removals of the items that were listed at a revision. It returns the names of those that are still being deleted.
func (d *deletion) commit(ctx context.Context, r *holdfast.TxnRequest, listedAt uint64) (staying []string, _ error) {
	if len(r.Operations) == 0 {
		return nil, nil
	}
	reply, err := d.client.Objects().Txn(ctx, r)
	if err != nil {
		return nil, err
	}

	// The removal of an item that was already being deleted changes nothing.
	for _, o := range reply.Objects {
		item := o.GetResource()
		if kinds.IsDeleting(item) {
			staying = append(staying, item.Annotations.Name)
		}
		if !kinds.IsDeleting(item) || item.Meta.Version.Index > listedAt {
			d.changed++
		}
	}

	d.result.Revision = reply.Revision
	d.result.Deleted += len(r.Operations) - len(staying)
	d.result.Deleting += len(staying)
	return staying, nil
}

// explain returns an error that does not claim that nothing was done, if something was.
func (d *deletion) explain(q *request, err error) error {
	if d.changed == 0 {
		return err
	}

	kind := errkind.Of(err)
	if q.problemOf(err).isPassing() {
		kind = errkind.UnknownOutcome
	}
	return errkind.New(kind, "%d items were deleted, but the next batch has failed: %v", d.changed, err).
		WithHint("to delete the rest, repeat the request")
}
