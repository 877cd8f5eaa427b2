package versions

import (
	"cmp"
	"slices"

	"holdfast/api/holdfast"
	"holdfast/manager/state/store/internal/opaque"
)

// list is a copy of an object's runs that is being changed. It keeps the keys and the sizes in its set up to date.
type list struct {
	set  *Set
	key  string
	runs []run
}

// open returns the list of an object. The set has the changed runs only after close.
func (s *Set) open(kind holdfast.Kind, id string) list {
	key := versionsOf(kind, id)
	runs, _ := opaque.Unwrap(s.lists).Get(key)
	return list{set: s, key: key, runs: append(make([]run, 0, len(runs)+1), runs...)}
}

func (l *list) close() {
	if len(l.runs) == 0 {
		opaque.Unwrap(l.set.lists).Delete(l.key)
		return
	}
	opaque.Unwrap(l.set.lists).Set(l.key, l.runs)
}

func lastNumber(runs []run) (number uint64) {
	if len(runs) > 0 {
		number, _ = runs[len(runs)-1].newest()
	}
	return number
}

func (l *list) add(v *holdfast.StoredVersion) {
	if len(l.runs) > 0 && v.Number <= lastNumber(l.runs) {
		l.insert(v)
		return
	}

	b := budgetOf(v)
	l.tally(b, 1, v.Size())
	if last := len(l.runs) - 1; last >= 0 {
		if longer, ok := l.runs[last].with(v); ok && budgetOf(longer.base) == b {
			l.runs[last] = longer
			return
		}
	}

	r, byKey := run{base: v}, opaque.Unwrap(l.set.byKey)
	l.runs = append(l.runs, r)
	byKey.Set(keyOf(r, b), kept{v})
	if v.Removal != nil {
		byKey.Set(removalOf(v), kept{v})
	}
}

// insert adds a version that is not the newest of its object, in place of one with the same number.
func (l *list) insert(v *holdfast.StoredVersion) {
	whole := []*holdfast.StoredVersion{v}
	for other := range all(l.runs) {
		if other.Number != v.Number {
			whole = append(whole, new(other.Stored(new([]byte))))
		}
	}
	slices.SortFunc(whole, func(a, b *holdfast.StoredVersion) int { return cmp.Compare(a.Number, b.Number) })

	l.trim(0)
	for _, one := range whole {
		l.add(one)
	}
}

// trim drops the oldest versions until there are at most most.
func (l *list) trim(most uint64) {
	count := uint64(0)
	for _, r := range l.runs {
		count += uint64(r.count()) //nolint:gosec // a count
	}
	for ; count > most; count-- {
		l.drop(0)
	}
}

// drop drops the oldest version of one of the runs.
func (l *list) drop(at int) {
	r, byKey := l.runs[at], opaque.Unwrap(l.set.byKey)
	b, oldest := budgetOf(r.base), r.oldest()
	l.tally(b, -1, oldest.storedSize())
	byKey.Delete(keyOf(r, b))
	if oldest.Removal() != nil {
		byKey.Delete(removalOf(r.base))
	}

	if r.count() == 1 {
		l.runs = slices.Delete(l.runs, at, at+1)
		return
	}
	l.runs[at] = r.withoutOldest()
	byKey.Set(keyOf(l.runs[at], b), kept{r.base})
}

// tally counts a version that comes, with sign 1, or goes, with sign -1.
func (l *list) tally(b budget, sign, size int) {
	s := l.set
	s.count, s.bytes = s.count+sign, s.bytes+sign*size
	s.used[b] += sign * size
	if s.used[b] == 0 {
		delete(s.used, b)
	}
}
