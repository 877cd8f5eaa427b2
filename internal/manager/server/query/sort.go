package query

import "slices"

// sortRuns returns elements in order, in the same slice or in a new one.
//
// Objects that were created together follow one another both in an index and in the order of IDs. So what an index finds mostly consists
// of a few ascending runs that hardly overlap, and it is enough to merge those.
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
	if len(runs) <= maxMergedRuns {
		return mergeRuns(make([]T, 0, len(all)), runs, compare)
	}

	all = slices.Concat(runs...)
	if !slices.IsSortedFunc(all, compare) { // some runs overlap
		slices.SortFunc(all, compare)
	}
	return all
}

// maxMergedRuns limits the worst case of mergeRuns, which moves all runs for each element.
const maxMergedRuns = 256

// mergeRuns appends the elements of ascending runs in order. The runs must be in the order of their first elements.
func mergeRuns[T any](to []T, runs [][]T, compare func(a, b T) int) []T {
	for len(runs) > 1 {
		// Everything before the start of the second run comes next.
		more, _ := slices.BinarySearchFunc(runs[0][1:], runs[1][0], compare)
		to = append(to, runs[0][:1+more]...)
		rest := runs[0][1+more:]
		if len(rest) == 0 {
			runs = runs[1:]
			continue
		}

		at, _ := slices.BinarySearchFunc(runs[1:], rest[0], func(run []T, first T) int { return compare(run[0], first) })
		copy(runs, runs[1:at+1])
		runs[at] = rest
	}
	return append(to, runs[0]...)
}
