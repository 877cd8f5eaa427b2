package cli

import (
	"bytes"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"holdfast/internal/cli/holds"
)

// Format is an output format.
type Format string

// Output formats.
const (
	Table Format = "table" // aligned columns with a header
	JSON  Format = "json"  // protobuf JSON
	Name  Format = "name"  // one name per line
	ID    Format = "id"    // one ID per line, for -q
)

// Printer prints objects in one format.
type Printer struct {
	Out    io.Writer
	Format Format // empty means the default of the command
	// Encode returns the JSON of one object.
	Encode func(any) ([]byte, error)
	// Colours lets Paint use colours.
	Colours bool
	// Width is that of the terminal, or 0 if Out is none. Tables are cut to it, unless Whole is set.
	Width int
	Whole bool
	// Unsorted keeps the order of a list on a terminal, because the user has chosen it.
	Unsorted bool
	// Now is the present time in the user's time zone, in which a terminal gets times.
	Now time.Time
	Style
}

// View describes how objects of one kind are shown.
type View[T any] struct {
	ID      func(T) string
	Name    func(T) string // if it returns "", the ID is shown
	Columns []Column[T]
	Wide    []Column[T] // further columns for -o wide
	// Order, if set, sorts a table on a terminal. A pipe keeps the order of the list, since scripts rely on it.
	Order func(a, b T) int
}

// For returns the view with the columns that a printer shows.
func (v View[T]) For(p Printer) View[T] {
	if p.Wide {
		v.Columns, v.Wide = slices.Concat(v.Columns, v.Wide), nil
	}
	v.Columns = slices.DeleteFunc(slices.Clone(v.Columns), func(c Column[T]) bool {
		isPlainPipe := p.Width == 0 && !p.Wide
		switch c.Where {
		case OnTerminal:
			return isPlainPipe
		case OnlyFitted:
			return !p.Fits()
		case InFull:
			return p.Fits()
		default:
			return false
		}
	})
	for i, c := range v.Columns {
		if c.Brief != nil && p.Fits() {
			v.Columns[i].Value = c.Brief
		}
		if c.TerminalTitle != "" && p.Width > 0 {
			v.Columns[i].Title = c.TerminalTitle
		}
	}
	return v
}

// Fits reports whether tables are made to fit a terminal.
func (p Printer) Fits() bool { return p.Width > 0 && !p.Whole && !p.Wide }

// ID returns an ID as the output shows it: on a terminal, only its beginning.
func (p Printer) ID(id string) string {
	if p.Fits() {
		return id[:min(len(id), ShortID)]
	}
	return id
}

// Column is a column of a table.
type Column[T any] struct {
	Title string
	Holds holds.Content
	Value func(T) string
	// Brief, if set, is the value in a table that is made to fit a terminal.
	Brief func(T) string
	// TerminalTitle, if set, is a better title than the one that scripts know.
	TerminalTitle string
	Fit
}

// Heading is a column of a table whose rows are lists of cells.
type Heading struct {
	Title string
	Holds holds.Content
	Fit
}

// Fit says how a column is treated on a terminal. In a pipe, nothing is left out or cut, since scripts rely on the columns.
type Fit struct {
	Where    Where
	Whole    bool // it is never cut: a part would be of no use
	Optional bool // it is left out before others are cut
	Below    bool // its cells go below their rows
	// WholeTitle says that the first word of the title would mislead.
	WholeTitle bool
}

// Where says in which tables a column is.
type Where int

// The tables that have a column.
const (
	Everywhere Where = iota
	OnTerminal       // and with -o wide
	InFull           // in a pipe, with -o wide and with --no-trunc
	OnlyFitted       // where InFull is not
)

// PrintList prints the objects of a list, as a table by default. JSON output is always an array.
func PrintList[T any](p Printer, v View[T], items []T) error {
	if p.Format == JSON {
		return p.array(anys(items))
	}
	return printLines(p, v, items)
}

// PrintObjects prints objects that were requested by name, as JSON by default. JSON output is
// an object if there is one, and an array otherwise.
func PrintObjects[T any](p Printer, v View[T], items []T) error {
	if p.Format == "" || p.Format == JSON {
		if len(items) == 1 {
			return p.one(items[0])
		}
		return p.array(anys(items))
	}
	return printLines(p, v, items)
}

// PrintCreated prints an object that a command created or changed. By default it prints only the ID.
func PrintCreated[T any](p Printer, v View[T], item T) error {
	if p.Format == "" {
		p.Format = ID
	}
	return PrintObjects(p, v, []T{item})
}

func printLines[T any](p Printer, v View[T], items []T) error {
	if p.Format == ID || p.Format == Name {
		var b strings.Builder
		for _, item := range items {
			line := v.ID(item)
			if name := v.Name(item); p.Format == Name && name != "" {
				line = name
			}
			b.WriteString(Clean(line) + "\n")
		}
		_, err := io.WriteString(p.Out, b.String())
		return err
	}

	v = v.For(p)
	if v.Order != nil && p.Width > 0 && !p.Unsorted {
		items = slices.SortedStableFunc(slices.Values(items), v.Order)
	}
	if p.Fits() {
		return fit(p, v.Columns, items).print(p.Out)
	}

	titles := make([]string, len(v.Columns))
	for i, c := range v.Columns {
		titles[i] = c.Title
	}
	rows := make([][]string, len(items))
	for i, item := range items {
		for _, c := range v.Columns {
			cell := c.Value(item)
			if p.Width > 0 {
				cell = onTerminal(c.Holds, cell, p.Now)
			}
			rows[i] = append(rows[i], cell)
		}
	}
	return PrintTable(p.Out, titles, rows)
}

func fit[T any](p Printer, columns []Column[T], items []T) *fitted {
	t := &fitted{width: p.Width, gap: gap, now: p.Now}
	for _, c := range columns {
		cells := []string{c.Title}
		for _, item := range items {
			cells = append(cells, Clean(c.Value(item)))
		}
		t.columns = append(t.columns, fittedColumn{Fit: c.Fit, holds: c.Holds, cells: cells})
	}
	return t
}

// Table prints rows with a header, and makes them fit a terminal.
func (p Printer) Table(headings []Heading, rows ...[]string) error {
	var v View[[]string]
	for i, h := range headings {
		cell := func(row []string) string { return row[i] }
		v.Columns = append(v.Columns, Column[[]string]{Title: h.Title, Holds: h.Holds, Value: cell, Fit: h.Fit})
	}
	p.Format = Table
	return printLines(p, v, rows)
}

// PrintTable prints rows in aligned columns, with a header.
func PrintTable(out io.Writer, titles []string, rows [][]string) error {
	return NewRows(out).Print(append([][]string{titles}, rows...)...)
}

// Line prints one of a stream of values: as JSON, on one line.
func (p Printer) Line(v any) error {
	data, err := p.Encode(v)
	if err != nil {
		return err
	}
	return p.document(data, true)
}

// JSON prints a value as indented JSON.
func (p Printer) JSON(v any) error { return p.one(v) }

func (p Printer) one(v any) error {
	data, err := p.Encode(v)
	if err != nil {
		return err
	}
	return p.document(data, false)
}

func (p Printer) array(items []any) error {
	var b bytes.Buffer
	b.WriteByte('[')
	for i, item := range items {
		if i > 0 {
			b.WriteByte(',')
		}
		data, err := p.Encode(item)
		if err != nil {
			return err
		}
		b.Write(data)
	}
	b.WriteByte(']')
	return p.document(b.Bytes(), false)
}

func anys[T any](items []T) []any {
	all := make([]any, len(items))
	for i, item := range items {
		all[i] = item
	}
	return all
}

// Clean makes untrusted text safe to print on a terminal and in a table. Characters that are
// not printable are escaped as in Go.
func Clean(s string) string {
	if strings.IndexFunc(s, func(r rune) bool { return !unicode.IsPrint(r) }) < 0 {
		return s
	}
	var b strings.Builder
	for _, r := range s {
		if unicode.IsPrint(r) {
			b.WriteRune(r)
			continue
		}
		quoted := strconv.QuoteRune(r)
		b.WriteString(quoted[1 : len(quoted)-1])
	}
	return b.String()
}
