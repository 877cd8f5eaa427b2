// Package holds names what a column of a table holds. That decides how a terminal shows the column, and its title decides nothing.
//
//	cli.Column[*api.Node]{Title: "HOSTNAME", Holds: holds.Name | holds.Essential, Value: hostname}
package holds

// Content is one of the constants below, to which Essential may be added.
type Content uint

// Text is what needs no special treatment. It may be cut, or left out.
const Text Content = 0

const (
	// ID is shortened to its beginning, which commands accept.
	ID Content = 1 << iota
	// Name is never cut, because people pass it to the next command.
	Name
	// Time is in RFC 3339, and is shown as the user's clock shows it. It is never cut. A word such as "unknown" stays as it is.
	Time
	// Image loses its registry and its path before anything is cut.
	Image
	// Sentence explains a row. It goes below the row instead of being cut, and the column is left out if no row has one.
	Sentence
	// Message is a Sentence that somebody has written about a row.
	Message
	// Outcome is reworded as a Sentence is, but stays in its row.
	Outcome
	// Essential says what a row is or how it is doing, so others are left out in its place.
	Essential
)

// Any reports whether c has any of some contents.
func (c Content) Any(of Content) bool { return c&of != 0 }
