package query

import (
	"iter"
	"slices"
	"strings"

	"holdfast/api/holdfast"
	"holdfast/internal/wire/annotations"
	"holdfast/manager/state/store"
)

// A kind of resource can have millions of items. The lists in this file read them in the encoded form, and only as far as necessary.

const (
	// maxReplacedBytes limits the changes since a list's revision that each later page goes through. Beyond that, it is cheaper to keep the
	// order of the whole list.
	maxReplacedBytes = 2 << 20

	// Front gives up after it has read so many resources, and some more for each one that is wanted. If few resources match, a scan is faster,
	// because it reads them in the order in which they are stored.
	frontBudget        = 4096
	frontBudgetPerItem = 16
)

// isOfOneKind reports whether the list has resources of one kind, and can find them in the encoded form.
func (l *List) isOfOneKind() bool {
	return l.shortcuts.isPrepared && l.names.Kind != "" && l.Decode == nil
}

// bounds returns the names from Start to End.
func (l *List) bounds() store.NameRange {
	r := l.names
	if !l.Descending {
		r.From, r.Before = l.Start, l.End
		return r
	}
	if l.Start != "" {
		r.Before = justAbove(l.Start)
	}
	if l.End != "" {
		r.From = justAbove(l.End)
	}
	return r
}

func justAbove(name string) string { return name + "\x00" }

// itemOfEncoded returns the item for a resource of the list's kind. ok is false if Keep refuses it. It decodes the resource only if Keep or
// the order needs more than its name and its labels.
func (l *List) itemOfEncoded(tx store.ReadTx, e store.Encoded) (_ item, ok bool) {
	a := annotations.OfResource(e.Data)
	switch {
	case !l.shortcuts.hasLabels(a):
		return item{}, false
	case l.shortcuts.labelsSuffice && l.Sort == holdfast.Sort_SORT_ID:
		return item{id: e.ID}, true
	case l.shortcuts.labelsSuffice && l.Sort == holdfast.Sort_SORT_NAME:
		return item{id: e.ID, name: strings.ToLower(string(a.Name()))}, true
	}
	o := l.Table.Get(tx, e.ID)
	return l.item(o), l.Keep == nil || l.Keep(o)
}

// encodedItems returns the items within the list's bounds, in no order. ok is false if the list cannot be read in the encoded form.
func (l *List) encodedItems(tx store.ReadTx) (_ iter.Seq[item], ok bool) {
	if !l.isOfOneKind() {
		return nil, false
	}
	all, ok := l.bounds().Unsorted(tx)
	return func(yield func(item) bool) {
		for e := range all {
			if i, isKept := l.itemOfEncoded(tx, e); isKept && !yield(i) {
				return
			}
		}
	}, ok
}

// Front returns the first limit resources of a list that is sorted by name, in a time that does not depend on the length of the list.
// total is that length. With skipsCount, it is only a lower bound, which exceeds the length of the page if there are more resources.
//
// ok is false if the list needs a scan. That is so for other orders and other objects, and if Keep must be applied to count the resources.
func (l List) Front(tx store.ReadTx, limit int, skipsCount bool) (page []store.Encoded, total uint64, ok bool) {
	if len(l.ranges) > 0 {
		return l.frontOfRanges(tx, limit, skipsCount)
	}

	isCountable := skipsCount || l.Keep == nil
	if !l.isOfOneKind() || l.Sort != holdfast.Sort_SORT_NAME || limit <= 0 || !isCountable || l.isFasterByLabel(tx, limit) {
		return nil, 0, false
	}
	names, ok := l.remainingNames(tx)
	if !ok {
		return nil, 0, false
	}
	inOrder := names.Ascending
	if l.Descending {
		inOrder = names.Descending
	}
	all, ok := inOrder(tx)
	if !ok {
		return nil, 0, false
	}

	budget := frontBudget + frontBudgetPerItem*limit
	for e := range all {
		budget--
		if budget < 0 {
			return nil, 0, false
		}
		if _, isKept := l.itemOfEncoded(tx, e); !isKept {
			continue
		}
		total++
		if len(page) == limit {
			break
		}
		page = append(page, e)
	}

	if hasMore := total > uint64(len(page)); hasMore && !skipsCount {
		total = uint64(names.Count(tx)) //nolint:gosec // a count
	}
	return page, total, true
}

// maxRanges limits the prefixes that Front seeks one by one. In a past revision, each of them goes through the changes since.
const maxRanges = 32

// rangesOf returns Filter.ranges for some prefixes, or nil if they are too many.
func rangesOf(kind string, prefixes []string) (ranges []store.NameRange) {
	if len(prefixes) > maxRanges {
		return nil
	}

	lower := make([]string, len(prefixes))
	for i, prefix := range prefixes {
		lower[i] = strings.ToLower(prefix)
	}
	slices.Sort(lower)
	for _, prefix := range lower {
		if isNew := len(ranges) == 0 || !strings.HasPrefix(prefix, ranges[len(ranges)-1].Prefix); isNew {
			ranges = append(ranges, store.NameRange{Kind: kind, Prefix: prefix})
		}
	}
	return ranges
}

// frontOfRanges is Front for several prefixes.
func (l List) frontOfRanges(tx store.ReadTx, limit int, skipsCount bool) (page []store.Encoded, total uint64, ok bool) {
	inOrder := slices.All(l.ranges)
	if l.Descending {
		inOrder = slices.Backward(l.ranges)
	}

	for _, names := range inOrder {
		part := l
		part.names, part.ranges = names, nil
		found, n, ok := part.Front(tx, limit, skipsCount)
		if !ok {
			return nil, 0, false
		}

		page, total = append(page, found[:min(len(found), limit-len(page))]...), total+n
		if hasMore := total > uint64(len(page)); hasMore && skipsCount {
			break
		}
	}
	return page, total, true
}

// remainingNames returns the names within the list's bounds that follow l.After. ok is false if seeking them is too slow, or would not find
// the right place.
func (l *List) remainingNames(tx store.ReadTx) (_ store.NameRange, ok bool) {
	names := l.bounds()
	if l.After == "" {
		return names, true
	}
	log, ok := store.LogOf(tx)
	if !ok || !log.Whole().IsSmallAfter(tx.Revision(), maxReplacedBytes) {
		return names, false
	}

	last, err := l.itemOf(tx, l.After)
	if err != nil || last.name == "" {
		return names, false
	}
	namesakes := store.NameRange{Kind: names.Kind, From: last.name, Before: justAbove(last.name)}
	if namesakes.Count(tx) != 1 { // an early release has stored duplicates, and the page may end among them
		return names, false
	}

	switch {
	case !l.Descending:
		names.From = max(strings.ToLower(names.From), justAbove(last.name))
	case names.Before == "":
		names.Before = last.name
	default:
		names.Before = min(strings.ToLower(names.Before), last.name)
	}
	return names, true
}
