package cli

import (
	"io"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"holdfast/internal/cli/holds"
)

const (
	// ShortID is the number of characters of a shortened ID.
	ShortID = 12
	// narrowest is the width below which no column is cut.
	narrowest = 8
	// tightGap is the space between columns where the usual one does not fit.
	tightGap = 2
)

// fitted is a table for a terminal, column by column.
type fitted struct {
	columns    []fittedColumn
	width, gap int
	now        time.Time
	// below has the columns that were left out, and whose cells go below their rows.
	below []fittedColumn
}

type fittedColumn struct {
	Fit
	holds holds.Content
	index int      // in the whole table
	cells []string // the title, and then one for each row; they have gone through Clean
}

func (c fittedColumn) title() string { return c.cells[0] }

func widest(cells []string) (width int) {
	for _, cell := range cells {
		width = max(width, utf8.RuneCountInString(cell))
	}
	return width
}

// excess returns by how much the table is too wide.
func (t *fitted) excess() int {
	total := t.gap * (len(t.columns) - 1)
	for _, c := range t.columns {
		total += widest(c.cells)
	}
	return total - t.width
}

// shrink makes the table no wider than the terminal. It gives up what matters least first.
func (t *fitted) shrink() {
	// A value has the same form at every width.
	for i, c := range t.columns {
		for row, cell := range c.cells[1:] {
			c.cells[row+1] = c.brief(cell, t.now)
		}
		t.columns[i].Whole = c.Whole || c.holds.Any(holds.Name|holds.Time)
	}
	if i := slices.IndexFunc(t.columns, func(c fittedColumn) bool { return c.Below }); i > 0 {
		t.moveBelow(i)
	}

	steps := []func(){t.shortenTitles, t.moveExplanations, func() { t.gap = tightGap }, t.moveExplanations, t.shortenImages}
	for range t.columns {
		steps = append(steps, t.dropOptional)
	}
	for _, step := range append(steps, t.dropLeastTelling, t.cut) {
		if t.excess() > 0 {
			step()
		}
	}
}

func (t *fitted) print(out io.Writer) error {
	height := len(t.columns[0].cells)
	t.dropEmptyExplanations()
	t.shrink()
	r, rows := &Rows{out: out, gap: t.gap}, make([][]string, height)
	for i := range rows {
		for _, c := range t.columns {
			rows[i] = append(rows[i], c.cells[i])
		}
		r.Widen(rows[i]...)
	}
	for i, row := range rows {
		if err := r.Print(row); err != nil {
			return err
		}
		if i == 0 {
			continue
		}
		if _, err := io.WriteString(out, t.explanation(func(c fittedColumn) string { return c.cells[i] })); err != nil {
			return err
		}
	}
	return nil
}

// brief returns the form that a value has on a terminal. Of an ID, that is the beginning, which commands accept.
func (c fittedColumn) brief(cell string, now time.Time) string {
	if c.holds.Any(holds.ID) && !c.Whole {
		return string([]rune(cell)[:min(utf8.RuneCountInString(cell), ShortID)])
	}
	return onTerminal(c.holds, cell, now)
}

// onTerminal returns the form that a value has on a terminal, even if the table is not made to fit.
func onTerminal(content holds.Content, cell string, now time.Time) string {
	switch {
	case content.Any(holds.Sentence | holds.Message | holds.Outcome):
		return ForPeople(cell, now)
	case content.Any(holds.Time):
		if at, err := time.Parse(time.RFC3339, cell); err == nil {
			return ShortTime(at, now)
		}
	}
	return cell
}

func (c fittedColumn) explains() bool { return c.holds.Any(holds.Sentence | holds.Message) }

func (c fittedColumn) mayBeCut() bool { return !c.Whole && !c.holds.Any(holds.ID) }

// shortenImages leaves out the registries and the paths of images. The last part tells them apart.
func (t *fitted) shortenImages() {
	for _, c := range t.columns {
		for row, cell := range c.cells {
			if slash := strings.LastIndex(cell, "/"); c.holds.Any(holds.Image) && slash > 0 {
				c.cells[row] = cell[slash+1:]
			}
		}
	}
}

// shortenTitles leaves the first word of a title that is wider than its values.
func (t *fitted) shortenTitles() {
	for _, c := range t.columns {
		first, _, _ := strings.Cut(c.title(), " ")
		needsRest := c.WholeTitle || c.holds.Any(holds.ID)
		if !needsRest && widest(c.cells[:1]) > widest(c.cells[1:]) {
			c.cells[0] = first
		}
	}
}

// moveExplanations saves the last column that explains something from being cut: it is what the user is looking for.
func (t *fitted) moveExplanations() {
	for i, c := range slices.Backward(t.columns) {
		if i > 0 && c.explains() {
			t.moveBelow(i)
			return
		}
	}
}

func (t *fitted) moveBelow(i int) {
	t.below = slices.Insert(t.below, 0, t.columns[i])
	t.columns = slices.Delete(t.columns, i, i+1)
}

// dropEmptyExplanations leaves out the columns for sentences that no row has.
func (t *fitted) dropEmptyExplanations() {
	t.columns = slices.DeleteFunc(t.columns, func(c fittedColumn) bool { return c.explains() && widest(c.cells[1:]) == 0 })
}

// explanation returns the lines below a row.
func (t *fitted) explanation(cell func(fittedColumn) string) (lines string) {
	for _, c := range t.below {
		text := cell(c)
		if text == "" {
			continue
		}

		// A message is what somebody has written about a row. Without its title, it would read as a statement of ctl.
		if c.holds.Any(holds.Message) {
			text = "message: " + text
		}
		lines += Wrap(text, "  ", "  ", t.width)
	}
	return lines
}

// dropOptional leaves out the last column that is optional.
func (t *fitted) dropOptional() {
	for i, c := range slices.Backward(t.columns) {
		if c.Optional {
			t.columns = slices.Delete(t.columns, i, i+1)
			return
		}
	}
}

// dropLeastTelling leaves out columns, from the right, until cutting can make the table fit. The first one stays, and so do those that
// say what a row is and how it is doing.
func (t *fitted) dropLeastTelling() {
	kept := slices.Clone(t.columns)
	for i := len(kept) - 1; i > 0 && t.leastWidth(kept) > t.width; i-- {
		if !kept[i].holds.Any(holds.Essential) {
			kept = slices.Delete(kept, i, i+1)
		}
	}
	t.columns = kept
}

// leastWidth returns how narrow cut can make some columns.
func (t *fitted) leastWidth(columns []fittedColumn) int {
	total := t.gap * (len(columns) - 1)
	for _, c := range columns {
		if c.mayBeCut() {
			total += min(widest(c.cells), narrowest)
		} else {
			total += widest(c.cells)
		}
	}
	return total
}

// cut makes the widest columns give way. A table that cannot fit is left alone: it wraps anyway.
func (t *fitted) cut() {
	widths := make([]int, len(t.columns))
	for i, c := range t.columns {
		widths[i] = widest(c.cells)
	}
	for range t.excess() {
		chosen := -1
		for i, c := range t.columns {
			if widths[i] > narrowest && c.mayBeCut() && (chosen < 0 || widths[i] >= widths[chosen]) {
				chosen = i
			}
		}
		if chosen < 0 {
			return
		}
		widths[chosen]--
	}
	for i, c := range t.columns {
		for row, cell := range c.cells {
			c.cells[row] = cutCell(cell, widths[i])
			if row == 0 {
				c.cells[row] = Cut(cell, widths[i])
			}
		}
	}
}

// Cut returns at most width characters. If the text is longer, the last of them is "…".
func Cut(text string, width int) string {
	if utf8.RuneCountInString(text) <= width {
		return text
	}
	return string([]rune(text)[:width-1]) + "…"
}

// cutCell is Cut that keeps the end of a name, which tells it from its neighbours: a slot, a tag, or the number of a host.
func cutCell(text string, width int) string {
	name := []rune(text)
	if len(name) <= width || strings.Contains(text, " ") {
		return Cut(text, width)
	}
	head := (width - 1) / 3
	if strings.ContainsAny(text, "/:") {
		head = 0
	}
	return string(name[:head]) + "…" + string(name[len(name)-(width-1-head):])
}
