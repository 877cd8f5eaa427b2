package display

import (
	"cmp"
	"strings"
)

// CompareNames orders names as people expect: case does not count, and host2 comes before host10.
func CompareNames(a, b string) int {
	for restA, restB := strings.ToLower(a), strings.ToLower(b); restA != "" || restB != ""; {
		partA, partB := firstPart(restA), firstPart(restB)
		if order := compareParts(partA, partB); order != 0 {
			return order
		}
		restA, restB = restA[len(partA):], restB[len(partB):]
	}
	return strings.Compare(a, b)
}

// firstPart returns the number with which a text begins, or else its first byte.
func firstPart(text string) string {
	digits := len(text) - len(strings.TrimLeft(text, "0123456789"))
	return text[:min(len(text), max(digits, 1))]
}

func compareParts(a, b string) int {
	if !isNumber(a) || !isNumber(b) {
		return strings.Compare(a, b)
	}
	a, b = strings.TrimLeft(a, "0"), strings.TrimLeft(b, "0")
	return cmp.Or(cmp.Compare(len(a), len(b)), strings.Compare(a, b))
}

func isNumber(part string) bool { return part != "" && '0' <= part[0] && part[0] <= '9' }
