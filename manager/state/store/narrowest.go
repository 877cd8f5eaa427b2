package store

import (
	"cmp"
	"math"
	"slices"
)

// Narrowest returns a selector for the same objects that searches the index with the fewest candidates. Its results may come in
// another order. The selector must have passed Check.
func (t *AnyTable) Narrowest(tx ReadTx, by By) By {
	if by.op != opAnd {
		return by
	}
	type operand struct {
		By
		candidates int
	}
	var operands []operand
	for _, b := range by.operands() {
		operands = append(operands, operand{b, t.candidates(tx.view().root, b)})
	}
	slices.SortStableFunc(operands, func(a, b operand) int { return cmp.Compare(a.candidates, b.candidates) })
	sorted := make([]By, len(operands))
	for i := range operands {
		sorted[i] = operands[i].By
	}
	return And(sorted...)
}

// operands returns the selectors that must all match, with those of nested Ands.
func (b By) operands() (all []By) {
	if b.op != opAnd {
		return []By{b}
	}
	for _, one := range b.of {
		all = append(all, one.operands()...)
	}
	return all
}

// candidates estimates how many objects a search reads.
func (t *AnyTable) candidates(r *root, by By) (n int) {
	const wholeTable = math.MaxInt32
	switch {
	case by.op == opOr:
		for _, b := range by.of {
			n = min(n+t.candidates(r, b), wholeTable)
		}
		return n
	case by.op != opValue, t.index(by.index).Scan:
		return wholeTable
	case by.index == indexID: // users give enough of an ID to tell it from others
		return 1
	}
	begin := indexValue(slices.Index(t.kept, t.index(by.index)), by.value)
	if !by.prefix {
		begin += "\x00"
	}
	return r.keys.count(t.objects, begin, begin+afterAll)
}
