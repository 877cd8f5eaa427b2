// Package figures writes the result of a benchmark as one of the Markdown tables in bench/figures, from which the manual is generated.
package figures

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// DirVariable names the directory into which Report writes. make figures sets it.
const DirVariable = "HOLDFAST_FIGURES"

// Table is a Markdown table. Its first row is the head.
type Table [][]string

// Add appends a row.
func (t *Table) Add(cells ...string) { *t = append(*t, cells) }

// String returns the Markdown. The first column has the names of the rows, and the others are aligned for numbers.
func (t Table) String() string {
	var b strings.Builder
	for i, row := range t {
		fmt.Fprintf(&b, "| %s |\n", strings.Join(row, " | "))
		if i == 0 {
			fmt.Fprintf(&b, "|---|%s\n", strings.Repeat("---:|", len(row)-1))
		}
	}
	return b.String()
}

// Report prints a table, and writes it to NAME.md if DirVariable is set. A benchmark that has failed reports nothing.
func Report(tb testing.TB, name string, t Table) {
	tb.Helper()
	if tb.Failed() {
		return
	}
	fmt.Printf("\n%s\n", t) //nolint:forbidigo // go test cuts the log of a benchmark
	dir := os.Getenv(DirVariable)
	if dir == "" {
		return
	}
	if err := os.WriteFile(filepath.Join(dir, name+".md"), []byte(t.String()), 0o644); err != nil { //nolint:gosec // it is part of the manual
		tb.Fatal(err)
	}
}

// Grouped returns a count with commas between its thousands.
func Grouped(count int) string {
	const thousand = 1000
	if count < thousand {
		return strconv.Itoa(count)
	}
	return fmt.Sprintf("%s,%03d", Grouped(count/thousand), count%thousand)
}
