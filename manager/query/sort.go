package query

import "slices"

// sortRuns returns elements in order, in the same slice or in a new one.
//
// Objects that were created together follow one another both in an index and in the order of IDs. So what an index finds mostly consists
// of a few ascending runs that do not overlap, and it is enough to sort those.
func sortRuns[T any](all []T, compare func(a, b T) int) []T {
	const shortestUsefulRun = 8 // on average
	var runs [][]T
	for rest := all; len(rest) > 0; {
		if len(runs) > len(all)/shortestUsefulRun {
			slices.SortFunc(all, compare)
			return all
		}
		n := 1
		for n < len(rest) && compare(rest[n-1], rest[n]) <= 0 {
			n++
		}
		runs, rest = append(runs, rest[:n]), rest[n:]
	}
	if len(runs) <= 1 {
		return all
	}
	slices.SortFunc(runs, func(a, b []T) int { return compare(a[0], b[0]) })
	all = slices.Concat(runs...)
	if !slices.IsSortedFunc(all, compare) { // some runs overlap
		slices.SortFunc(all, compare)
	}
	return all
}
