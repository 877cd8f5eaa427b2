package cli

import (
	"io"
	"slices"
)

// Stream prints a table whose rows arrive one by one. On a terminal, the first rows decide which columns fit, and how wide they are.
type Stream struct {
	rows   *Rows
	layout *fitted // nil unless the table is made to fit
}

// NewStream prints the titles and the first rows. typical has cells that leave room for later rows, so that columns hardly ever move.
func NewStream(p Printer, headings []Heading, typical []string, first ...[]string) (*Stream, error) {
	s := &Stream{rows: NewRows(p.Out)}
	if !p.Fits() {
		var titles []string
		for _, h := range headings {
			titles = append(titles, h.Title)
		}
		s.rows.Widen(typical...)
		return s, s.rows.Print(append([][]string{titles}, first...)...)
	}
	s.layout = &fitted{width: p.Width, gap: gap, now: p.Now}
	for i, h := range headings {
		c := fittedColumn{index: i, cells: []string{h.Title}, holds: h.Holds, Fit: h.Fit}
		for _, row := range append(slices.Clip(first), typical) {
			if i < len(row) {
				c.cells = append(c.cells, Clean(row[i]))
			}
		}
		s.layout.columns = append(s.layout.columns, c)
	}
	s.layout.shrink()
	s.rows.gap = s.layout.gap
	var shown []string
	for _, c := range s.layout.columns {
		shown, s.rows.widths = append(shown, c.title()), append(s.rows.widths, widest(c.cells))
	}
	err := s.rows.Print(shown)
	for _, row := range first {
		if err == nil {
			err = s.Print(row)
		}
	}
	return s, err
}

// Print prints a row.
func (s *Stream) Print(row []string) error {
	if s.layout == nil {
		return s.rows.Print(row)
	}
	brief := func(c fittedColumn) string { return c.brief(Clean(row[c.index]), s.layout.now) }

	var cells []string
	room := s.layout.width
	for i, c := range s.layout.columns {
		cell, width := brief(c), s.rows.widths[i]
		switch {
		case !c.mayBeCut():
		case i == len(s.layout.columns)-1:
			cell = cutCell(cell, max(room, narrowest))
		default:
			cell = cutCell(cell, width)
		}
		cells, room = append(cells, cell), room-max(width, widest([]string{cell}))-s.rows.gap
	}
	if err := s.rows.Print(cells); err != nil {
		return err
	}
	_, err := io.WriteString(s.rows.out, s.layout.explanation(brief))
	return err
}
