package cli

import (
	"io"
	"strings"
	"unicode/utf8"
)

// gap is the number of spaces between two columns.
const gap = 3

// Rows prints a table row by row, as the rows arrive. A column is as wide as its widest cell so
// far, so it may grow during the output.
type Rows struct {
	out    io.Writer
	widths []int
	gap    int
}

// NewRows returns a table that prints to out.
func NewRows(out io.Writer) *Rows { return &Rows{out: out, gap: gap} }

// Widen makes the columns at least as wide as the given cells, for rows that will come later.
func (r *Rows) Widen(row ...string) {
	for i, cell := range row {
		if i == len(r.widths) {
			r.widths = append(r.widths, 0)
		}
		r.widths[i] = max(r.widths[i], utf8.RuneCountInString(cell))
	}
}

// Print prints rows. The first one may be the header.
func (r *Rows) Print(rows ...[]string) error {
	clean := make([][]string, len(rows))
	for i, row := range rows {
		for _, cell := range row {
			clean[i] = append(clean[i], Clean(cell))
		}
		r.Widen(clean[i]...)
	}
	for _, row := range clean {
		var b strings.Builder
		for i, cell := range row {
			b.WriteString(cell)
			b.WriteString(strings.Repeat(" ", r.widths[i]-utf8.RuneCountInString(cell)+r.gap))
		}
		if _, err := io.WriteString(r.out, strings.TrimRight(b.String(), " ")+"\n"); err != nil {
			return err
		}
	}
	return nil
}
