package store

import "holdfast/errkind"

// Splitter writes many items in order, in as few transactions as they fit in.
type Splitter[T any] struct {
	// Write writes a part in one transaction. If that fails with errkind.Limit, smaller parts are tried.
	Write func(part []T) error
	// Most is the weight of a part at the first try.
	Most int
	// Weight returns the weight of an item. Without it, each weighs 1.
	Weight func(T) int
	// TooLarge is called for an item that does not fit alone. The others go on if it returns nil. Without it, All fails.
	TooLarge func(T, error) error
}

// All writes all items, and stops at the first error.
func (w Splitter[T]) All(items []T) error {
	for most := w.Most; len(items) > 0; {
		n, weight := 0, 0
		for ; n < len(items) && weight < most; n++ {
			weight++
			if w.Weight != nil {
				weight += max(0, w.Weight(items[n])-1)
			}
		}
		err := w.Write(items[:n])
		if tooLarge := errkind.Is(err, errkind.Limit); tooLarge && n > 1 {
			most = min(most, weight) / 2
			continue
		} else if tooLarge && w.TooLarge != nil {
			err, most = w.TooLarge(items[0], err), w.Most
		}
		if err != nil {
			return err
		}
		items = items[n:]
	}
	return nil
}
