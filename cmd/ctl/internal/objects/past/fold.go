package past

import (
	"slices"
	"strings"

	"holdfast/api/holdfast"
	"holdfast/internal/model/kinds"
)

// folded returns the fields of a diff for people: each part of the reconciler's bookkeeping gets one line, without values. Scaling a
// service down would otherwise print two lines for every slot. The label in which a stack repeats an image is left out beside it.
func folded(fields []field) (shown []field) {
	seen := map[string]bool{}
	hasImage := slices.ContainsFunc(fields, func(f field) bool { return strings.HasSuffix(f.Path, "container.image") })
	for _, f := range fields {
		switch part := bookkeeping(f.Path); {
		case hasImage && strings.Contains(f.Path, kinds.ImageLabel):
		case part == "":
			shown = append(shown, f)
		case !seen[part]:
			seen[part] = true
			shown = append(shown, field{Path: part})
		}
	}
	return shown
}

// bookkeeping returns the part of the reconciler's state that a path belongs to, or "".
func bookkeeping(path string) string {
	for _, part := range []string{"homes", "leftData", "slotState", "updateStatus.progress", "versionRecords"} {
		if strings.HasPrefix(path, part) {
			return part
		}
	}
	return ""
}

// onlyBookkeeping reports whether a change concerns nothing but the reconciler's state.
func onlyBookkeeping(changed []holdfast.FieldDiff) bool {
	return len(changed) > 0 && !slices.ContainsFunc(changed, func(f holdfast.FieldDiff) bool { return bookkeeping(f.Path) == "" })
}
