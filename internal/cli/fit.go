package cli

import (
	"io"
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	// ShortID is the number of characters of a shortened ID.
	ShortID = 12
	// narrowest is the width below which no column is cut.
	narrowest = 8
)

// printFitted prints a table for a terminal. If its last column explains something and would be cut, each explanation gets a line
// below its row instead: it is what the user is looking for.
func printFitted(out io.Writer, table [][]string, width int) error {
	last := len(table[0]) - 1
	cut, below := fit(table, width), make([]string, len(table))
	explains := slices.Contains([]string{"ERROR", "NOTE", "FAILURE", "MESSAGE"}, table[0][last])
	if explains && !slices.EqualFunc(table, cut, func(a, b []string) bool { return Clean(a[last]) == b[last] }) {
		for i, row := range table {
			if cut[i] = row[:last]; i > 0 && row[last] != "" {
				below[i] = "  " + Clean(row[last]) + "\n"
			}
		}
		cut = fit(cut, width)
	}
	r := NewRows(out)
	for _, row := range cut {
		r.Widen(row...)
	}
	for i, row := range cut {
		if err := r.Print(row); err != nil {
			return err
		}
		if _, err := io.WriteString(out, below[i]); err != nil {
			return err
		}
	}
	return nil
}

// fit cuts the cells of a table, whose first row has the titles, so that no line is longer than width. IDs are shortened first, since
// commands take their beginnings. Then the widest columns give way. A table that cannot fit is left alone: it wraps anyway.
func fit(whole [][]string, width int) [][]string {
	var r Rows
	table := make([][]string, len(whole))
	for i, row := range whole {
		for _, cell := range row {
			table[i] = append(table[i], Clean(cell))
		}
		r.Widen(table[i]...)
	}
	titles, widths := table[0], r.widths
	excess := gap*(len(widths)-1) - width
	for _, w := range widths {
		excess += w
	}
	id := slices.Index(titles, "ID")
	if excess > 0 && id >= 0 && widths[id] > ShortID {
		excess, widths[id] = excess-widths[id]+ShortID, ShortID
	}
	for ; excess > 0; excess-- {
		widest := -1
		for i, w := range widths {
			if w > narrowest && !strings.HasSuffix(titles[i], "ID") && (widest < 0 || w >= widths[widest]) {
				widest = i
			}
		}
		if widest < 0 {
			return table
		}
		widths[widest]--
	}
	for _, row := range table {
		for i, cell := range row {
			if row[i] = Cut(cell, widths[i]); i == id {
				row[i] = cell[:min(len(cell), widths[i])]
			}
		}
	}
	return table
}

// Cut returns at most width characters. If the text is longer, the last of them is "…".
func Cut(text string, width int) string {
	if utf8.RuneCountInString(text) <= width {
		return text
	}
	return string([]rune(text)[:width-1]) + "…"
}
