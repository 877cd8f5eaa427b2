package query

import (
	"iter"

	"holdfast/manager/state/store"
)

// byLabel returns the search in an index of a label that finds the fewest resources, and about how many those are. ok is false if the
// selector names no value of an indexed label.
func (l *List) byLabel(tx store.ReadTx) (best store.LabelSearch, found int, ok bool) {
	if l.resourceKind == "" {
		return best, 0, false
	}

	for key, values := range l.shortcuts.labelValues() {
		s, isIndexed := store.SearchLabel(tx, l.resourceKind, key, values)
		if !isIndexed {
			continue
		}
		if n := s.Estimate(); !ok || n < found {
			best, found, ok = s, n, true
		}
	}
	return best, found, ok
}

// countWithoutLabels returns about how many resources the list reads without an index of a label.
func (l *List) countWithoutLabels(tx store.ReadTx) int {
	if l.names.Kind != "" {
		return l.bounds().Count(tx)
	}
	return l.Table.Candidates(tx, l.By)
}

// fewByLabel is the number of resources that an index of a label finds so fast that no other way is considered.
const fewByLabel = 64

// labeledItems returns the items that the filter selects, in no order. ok is false unless an index of a label is the best way to them.
func (l *List) labeledItems(tx store.ReadTx) (_ iter.Seq[item], ok bool) {
	const decodingCost = 16 // of a resource, in resources that a scan reads meanwhile
	s, found, ok := l.byLabel(tx)
	if !ok || (found > fewByLabel && found*decodingCost > l.countWithoutLabels(tx)) {
		return nil, false
	}

	return func(yield func(item) bool) {
		for o := range s.Candidates() {
			if l.Matches(o) && !yield(l.item(o)) {
				return
			}
		}
	}, true
}

// isFasterByLabel reports whether an index of a label finds all resources of the list before a walk by name would find the first limit.
func (l *List) isFasterByLabel(tx store.ReadTx, limit int) bool {
	_, found, ok := l.byLabel(tx)
	return ok && (found <= fewByLabel || found < l.countWithoutLabels(tx)/found*limit)
}
