package selector

import "slices"

// Equal reports whether s and o have the same requirements, in any order and notation.
func (s Selector) Equal(o Selector) bool {
	return slices.EqualFunc(s.requirements, o.requirements, func(a, b requirement) bool {
		return a.compare(b) == 0
	})
}
