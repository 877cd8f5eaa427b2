package display

import (
	"slices"
	"strings"
)

// DidYouMean returns a question that names the known words which are closest to a mistyped one, or "" if none is close.
func DidYouMean(word string, known []string) string {
	const most, enough = 3, 3 // suggestions; letters that count as the beginning of a word
	letters := len(strings.TrimLeft(word, "-"))
	limit := min(2, (letters+2)/4)
	var best []string
	for _, k := range known {
		d := distance(strings.ToLower(word), strings.ToLower(k))
		if letters >= enough && (strings.HasPrefix(k, word) || strings.HasSuffix(k, "_"+word)) { // also a name without its stack
			d = min(d, 1)
		}
		if k == word || d > limit {
			continue
		}
		if d < limit {
			limit, best = d, nil
		}
		best = append(best, k)
	}
	if len(best) == 0 {
		return ""
	}
	slices.Sort(best)
	best = slices.Compact(best)
	return "did you mean " + strings.Join(best[:min(len(best), most)], " or ") + "?"
}

// distance returns how many letters must be added, removed, replaced or swapped with a neighbour to make b of a.
func distance(a, b string) int {
	before, last, now := make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range now {
		now[j] = j
	}
	for i := range len(a) {
		before, last, now = last, now, before
		now[0] = i + 1
		for j := range len(b) {
			now[j+1] = 1 + min(last[j], last[j+1], now[j])
			if a[i] == b[j] {
				now[j+1] = last[j]
			} else if i > 0 && j > 0 && a[i] == b[j-1] && a[i-1] == b[j] {
				now[j+1] = min(now[j+1], before[j-1]+1)
			}
		}
	}
	return now[len(b)]
}
