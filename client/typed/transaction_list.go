package typed

import (
	"context"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
)

// The pages of a list in a transaction start small and grow, since many transactions need only the first few items.
const (
	firstPageSize = 16
	pageGrowth    = 8
)

// list calls each for a list as the transaction saw it when the list began. each runs without the lock, and may use the transaction.
func (tx *transaction) list(
	ctx context.Context, c *client.Client, request *holdfast.ListRequest, each func(*api.Resource) bool,
) (revision uint64, err error) {
	if err := refuseReadAt(ctx); err != nil {
		return 0, err
	}
	own, known, err := tx.ownPart(ctx, c, request)
	if err != nil {
		return 0, err
	}
	// passOwn yields the transaction's own items before a stored one, or all that are left if that is nil.
	passOwn := func(stored *api.Resource) bool {
		for ; len(own) > 0 && (stored == nil || keyFor(own[0]).name < keyFor(stored).name); own = own[1:] {
			tx.protect(request, justAfter(keyFor(own[0]).name), nil)
			if !each(own[0]) {
				return false
			}
		}
		return true
	}
	next := *request
	next.Limit = firstPageSize
	for {
		page, err := tx.page(ctx, &next)
		if err != nil {
			return 0, err
		}
		for _, o := range page.Objects {
			r := o.GetResource()
			if !passOwn(r) {
				return page.Revision, nil
			}
			next.StartName = justAfter(keyFor(r).name)
			tx.protect(request, next.StartName, r)
			if !known[keyFor(r)] && !each(r) {
				return page.Revision, nil
			}
		}
		if page.Continue == "" {
			if passOwn(nil) {
				tx.protect(request, strings.ToLower(request.EndName), nil)
			}
			return page.Revision, nil
		}
		next.Limit = min(next.Limit*pageGrowth, pageSize)
	}
}

// ownPart returns the items of a list that the transaction has read or written, in order, and all names that it has read or written.
func (tx *transaction) ownPart(
	ctx context.Context, c *client.Client, request *holdfast.ListRequest,
) (own []*api.Resource, known map[key]bool, err error) {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	if err := tx.check(c); err != nil {
		return nil, nil, err
	}
	belongs, err := listed(request)
	if err != nil {
		return nil, nil, err
	}
	known = make(map[key]bool, len(tx.items))
	for k, e := range tx.items {
		known[k] = true
		isListed := e.now != nil && belongs(e.now)
		if isListed {
			own = append(own, e.now)
		}
		if isListed || e.read != nil && belongs(e.read) {
			tx.noteUse(ctx, k)
		}
	}
	slices.SortFunc(own, func(a, b *api.Resource) int { return keyFor(a).compare(keyFor(b)) })
	return own, known, nil
}

// page reads a page at the transaction's revision.
func (tx *transaction) page(ctx context.Context, request *holdfast.ListRequest) (*holdfast.ListResponse, error) {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	if err := tx.check(tx.c); err != nil {
		return nil, err
	}
	ctx = latest(ctx)
	if tx.revision != 0 {
		ctx = client.ReadAt(ctx, tx.revision)
	}
	page, err := tx.c.Objects().List(ctx, request)
	if err != nil {
		tx.compacted = tx.compacted || errkind.Is(err, errkind.OutOfRange)
		return nil, err
	}
	tx.revision = page.Revision
	return page, nil
}

// protect makes the transaction depend on a list up to an end name, or on all of it if that is empty. found is a stored resource in that
// range, or nil.
func (tx *transaction) protect(request *holdfast.ListRequest, end string, found *api.Resource) {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	if found != nil {
		tx.listed[keyFor(found)] = found
	}
	for _, u := range tx.lists {
		if u.StartName != request.StartName || !u.Selector.Equal(&request.Selector) {
			continue
		}
		if isWider := u.EndName != "" && (end == "" || end > u.EndName); isWider {
			u.EndName = end
		}
		return
	}
	read := &holdfast.Unchanged{Selector: request.Selector, Since: tx.revision, StartName: request.StartName, EndName: end}
	tx.lists = append(tx.lists, read)
}

// listed returns a function that reports whether a resource belongs in a list.
func listed(request *holdfast.ListRequest) (func(*api.Resource) bool, error) {
	k := kinds.Resource()
	s, err := k.ParseSelector(request.Selector.Where)
	start, end := strings.ToLower(request.StartName), strings.ToLower(request.EndName)
	prefix := strings.ToLower(strings.Join(request.Selector.NamePrefixes, ""))
	return func(r *api.Resource) bool {
		name := keyFor(r).name
		isInRange := name >= start && (end == "" || name < end)
		return isInRange && strings.HasPrefix(name, prefix) && k.Matches(s, r)
	}, err
}
