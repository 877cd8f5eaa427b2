package cli

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"
)

// Frame collects what is drawn next. Whatever prints to it takes it for a terminal of this size.
type Frame struct {
	bytes.Buffer
	Width, Height int
}

// Size implements Screen.
func (f *Frame) Size() (width, height int) { return f.Width, f.Height }

// Fits reports whether the whole frame is visible at once. The cursor needs a row, too.
func (f *Frame) Fits() bool { return rowsOf(f.String(), f.Width) < f.Height }

// Canvas is the part of a terminal in which each frame replaces the one before.
type Canvas struct {
	Out   io.Writer
	shown string
}

// Draw replaces what the canvas shows. The frame must fit.
func (c *Canvas) Draw(f *Frame) error {
	text := f.String()
	if text == c.shown {
		return nil
	}

	erase := ""
	if rows := rowsOf(c.shown, f.Width); rows > 0 {
		erase = fmt.Sprintf("\x1b[%dA\x1b[J", rows) // up, and erase to the end
	}
	c.shown = text
	_, err := io.WriteString(c.Out, erase+text)
	return err
}

// rowsOf returns how many rows a text takes on a terminal, which breaks long lines.
func rowsOf(text string, width int) (rows int) {
	for line := range strings.Lines(text) {
		length := utf8.RuneCountInString(strings.TrimSuffix(line, "\n"))
		rows += 1 + max(0, length-1)/width
	}
	return rows
}
