package store

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"strings"

	memdb "github.com/hashicorp/go-memdb"

	"holdfast/api/holdfast"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/store/internal/indexes"
	"holdfast/manager/state/store/internal/records"
)

func (t *AnyTable) find(tx ReadTx, by By) iter.Seq[state.Object] {
	switch by.op {
	case opValue:
		switch {
		case by.index == indexID:
			return t.scan(tx, t.index(indexID), by.value, by.prefix)
		case t.index(by.index).Scan:
			return t.find(tx, And(All(), by))
		case t.Kind() == holdfast.Kind_KIND_EXTENSION && by.index == kinds.FieldName && !by.prefix:
			return slices.Values(extensionsNamed(tx, by.value))
		}
		return t.scan(tx, t.index(by.index), by.value, by.prefix)
	case opOr:
		return func(yield func(state.Object) bool) {
			seen := map[string]struct{}{}
			for _, b := range distinct(by.of) {
				for o := range t.find(tx, b) {
					if _, dup := seen[o.GetID()]; dup {
						continue
					}
					seen[o.GetID()] = struct{}{}
					if !yield(o) {
						return
					}
				}
			}
		}
	case opAnd:
		if len(by.of) == 0 {
			return t.scan(tx, t.index(indexID), "", true)
		}
		return func(yield func(state.Object) bool) {
			for o := range t.find(tx, by.of[0]) {
				if t.Selects(And(by.of[1:]...), o) && !yield(o) {
					return
				}
			}
		}
	}
	return t.scan(tx, t.index(indexID), "", true)
}

// scan searches one index. A prefix search on an index with several values per object could yield an object twice;
// no selector does that.
func (t *AnyTable) scan(tx ReadTx, x *field, value string, prefix bool) iter.Seq[state.Object] {
	v := tx.view()
	if at := slices.Index(t.kept, x); at >= 0 && !prefix && t.nobodyHas(v, at, value) {
		return func(func(state.Object) bool) {}
	}
	return t.merge(v, t.search(v, x, value, prefix), x, value, prefix, "")
}

// nobodyHas reports whether it is cheap to see that no object has a value in an index. Many searches of the rules find nothing, and would
// spend most of their time preparing to merge results.
func (t *AnyTable) nobodyHas(v view, at int, value string) bool {
	begin := indexes.Value(at, value)
	switch over := v.over.(type) {
	case nil:
	case aheadView:
		if len(over.Having(t.Kind(), begin)) > 0 {
			return false
		}
	default:
		return false
	}
	return !v.root.keys.HasPrefix(t.objects, begin+"\x00")
}

// search yields the records with a value in an index or, with prefix, those with a value that begins with it.
func (t *AnyTable) search(v view, x *field, value string, prefix bool) iter.Seq[records.Record] {
	if x.Name == indexID {
		return t.byID(v.txn, value, prefix)
	}
	return t.byValue(v, slices.Index(t.kept, x), value, prefix)
}

func (t *AnyTable) byID(txn *memdb.Txn, id string, prefix bool) iter.Seq[records.Record] {
	return func(yield func(records.Record) bool) {
		for r := range t.objects.From(txn, id) {
			matchesAsPrefix := prefix && strings.HasPrefix(r.ID, id)
			isMatch := r.ID == id || matchesAsPrefix
			if !isMatch || !yield(r) {
				return
			}
		}
	}
}

func (t *AnyTable) byValue(v view, at int, value string, prefix bool) iter.Seq[records.Record] {
	begin := indexes.Value(at, value)
	if !prefix {
		begin += "\x00"
	}
	return t.recordsOf(v, v.root.keys.From(t.objects, begin))
}

// recordsOf yields the records that keys in an index refer to.
func (t *AnyTable) recordsOf(v view, keys iter.Seq[[]byte]) iter.Seq[records.Record] {
	return func(yield func(records.Record) bool) {
		var p *records.Page
		var rest []records.Record // of p, after the last one
		for key := range keys {
			// Objects that were created together often follow one another in an index, too.
			if isNext := len(rest) > 0 && rest[0].ID == string(indexes.IDIn(key)); !isNext {
				id := string(indexes.IDIn(key))
				if !p.Covers(id) {
					p = t.pageOf(v, id)
				}
				found := p.From(id)
				if found == nil {
					continue
				}
				rest = found
			}
			if !yield(rest[0]) {
				return
			}
			rest = rest[1:]
		}
	}
}

// merge yields the result of an index search in the order of the index. now is the result for the root. Objects that the
// view has in another version are replaced. It skips those up to the ID after.
func (t *AnyTable) merge(v view, now iter.Seq[records.Record], x *field, value string, prefix bool, after string) iter.Seq[state.Object] {
	var replaced []hit // found now, since a transaction may change them while the result is read
	if v.over != nil {
		replaced = v.over.matching(t, x, value, prefix)
	}
	if after != "" {
		replaced = slices.DeleteFunc(replaced, func(h hit) bool { return h.id <= after })
	}
	return func(yield func(state.Object) bool) {
		others := replaced
		for r := range now {
			if v.over != nil && v.over.hides(t, r) {
				continue
			}
			o := t.objectIn(v, r)
			for len(others) > 0 && others[0].isBefore(x, o, value, prefix) {
				if !yield(others[0].decoded(t)) {
					return
				}
				others = others[1:]
			}
			if !yield(o) {
				return
			}
		}
		for _, h := range others {
			if !yield(h.decoded(t)) {
				return
			}
		}
	}
}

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

// Candidates estimates how many objects the narrowest search for a selector reads. The selector must have passed Check.
func (t *AnyTable) Candidates(tx ReadTx, by By) int {
	return t.candidates(tx.view().root, t.Narrowest(tx, by).operands()[0])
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
	begin := indexes.Value(slices.Index(t.kept, t.index(by.index)), by.value)
	if !by.prefix {
		begin += "\x00"
	}
	return r.keys.Count(t.objects, begin, begin+indexes.AfterAll)
}
