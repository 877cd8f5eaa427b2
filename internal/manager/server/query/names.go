package query

import (
	"fmt"
	"strings"
)

// Names is a list of names for an error message. It shows the first few names, and counts the others.
type Names struct {
	first []string
	more  int
}

// Add adds a name.
func (l *Names) Add(name string) {
	if len(l.first) == maxNamed {
		l.more++
		return
	}
	l.first = append(l.first, name)
}

// First returns the name that was added first. There must be one.
func (l *Names) First() string { return l.first[0] }

// Count returns the number of names that were added.
func (l *Names) Count() int { return len(l.first) + l.more }

// String returns the names as "a, b, c and 4 more".
func (l *Names) String() string {
	s := strings.Join(l.first, ", ")
	if l.more > 0 {
		s += fmt.Sprintf(" and %d more", l.more)
	}
	return s
}
