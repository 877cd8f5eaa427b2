package typed

import (
	"strconv"
	"strings"

	"holdfast/errkind"
)

// Position is a place in the changes of a table, from which Follow resumes without a gap and without a repetition. It is an opaque string
// that can be stored, and is valid for any client of the cluster with the same table and selector, whose certificate sees the same items.
// The positions that Follow yields name their cluster.
// The empty Position is the beginning: the items that exist come first.
type Position string

// After returns the position after all changes of a revision, such as that of a Snapshot. After(0) is the beginning.
func After(revision uint64) Position {
	if revision == 0 {
		return ""
	}
	return place{revision: revision}.position()
}

// place is a decoded Position. At most one of changes and item is set. With neither, the whole revision has been seen.
type place struct {
	revision uint64
	changes  int    // how many changes of the revision have been seen
	item     string // name of the last initial item that has been seen, in lower case
	cluster  string // its ID, or "" if the position is from After
}

func (p place) position() Position {
	text := strconv.FormatUint(p.revision, 10)
	switch {
	case p.item != "":
		text += ":" + p.item
	case p.changes != 0:
		text += "+" + strconv.Itoa(p.changes)
	}
	if p.cluster != "" {
		text += "@" + p.cluster
	}
	return Position(text)
}

func (p Position) place() (at place, err error) {
	if p == "" {
		return at, nil
	}
	rest, cluster, _ := strings.Cut(string(p), "@")
	rest, item, _ := strings.Cut(rest, ":")
	revision, changes, _ := strings.Cut(rest, "+")
	// A part that is no number becomes 0, and then the place does not encode to the same text.
	at.item, at.cluster = item, cluster
	at.revision, _ = strconv.ParseUint(revision, 10, 64)
	at.changes, _ = strconv.Atoi(changes)
	if at.revision == 0 || at.changes < 0 || at.position() != p {
		return place{}, errkind.Field("position", "%q is not a position", string(p)).WithHint("use the field Position of a change")
	}
	return at, nil
}
