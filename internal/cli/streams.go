package cli

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"io"
	"os"
	"strings"

	"holdfast/internal/host/textfile"

	"golang.org/x/term"
)

// defaultWidth is the width of the output if it does not go to a terminal.
const defaultWidth = 100

// Streams are the standard streams of a command. Data goes to Out, messages go to Err.
type Streams struct {
	In       io.Reader
	Out, Err io.Writer
}

// System returns the standard streams of the process.
func System() Streams { return Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr} }

// InIsTerminal reports whether In is a terminal.
func (s Streams) InIsTerminal() bool { return IsTerminal(s.In) }

// Screen is a stream that stands for a terminal, such as a buffer for what is drawn next.
type Screen interface {
	Size() (width, height int)
}

// IsTerminal reports whether a stream is a terminal.
func IsTerminal(stream any) bool {
	if _, ok := stream.(Screen); ok {
		return true
	}
	f, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// sizeOf returns the size of a terminal, or 0 if the stream is none, or does not know its size.
func sizeOf(stream io.Writer) (width, height int) {
	switch s := stream.(type) {
	case Screen:
		return s.Size()
	case *os.File:
		if width, height, err := term.GetSize(int(s.Fd())); err == nil {
			return width, height
		}
	}
	return 0, 0
}

// ReadSecret reads a line from In. If that is a terminal, it prints a prompt, and does not show what is typed.
func (s Streams) ReadSecret(prompt string) (string, error) {
	f, ok := s.In.(*os.File)
	if !ok || !s.InIsTerminal() {
		return firstLine(s.In)
	}
	if _, err := io.WriteString(s.Err, prompt); err != nil {
		return "", err
	}
	line, err := term.ReadPassword(int(f.Fd()))
	_, writeErr := io.WriteString(s.Err, "\n") // the one that the user typed is not shown, either
	return strings.TrimSpace(string(line)), errors.Join(err, writeErr)
}

// firstLine returns the first line of a text without the space around it. It does not wait for more.
func firstLine(in io.Reader) (string, error) {
	data, err := bufio.NewReader(io.LimitReader(in, textfile.MaxSize)).ReadBytes('\n')
	if err != nil && !errors.Is(err, io.EOF) {
		return "", err
	}
	if bytes.HasSuffix(data, []byte("\x00\n")) && len(data)%2 != 0 { // the first half of a line end in UTF-16
		data = data[:len(data)-1]
	}
	text, err := textfile.Decode(data)
	line, _, _ := strings.Cut(text, "\n")
	return strings.TrimSpace(line), err
}

// Width returns the width of Out in columns.
func (s Streams) Width() int { return cmp.Or(s.TerminalWidth(), defaultWidth) }

// TerminalWidth returns the width of Out in columns, or 0 if it is not a terminal.
func (s Streams) TerminalWidth() int {
	width, _ := sizeOf(s.Out)
	return width
}

// OutSize returns the width and the height of Out, or 0 if it is not a terminal on which lines can be replaced. lookup returns a variable
// of the environment.
func (s Streams) OutSize(lookup func(name string) (string, bool)) (width, height int) {
	return redrawableSize(s.Out, lookup)
}

// ErrSize is OutSize for Err.
func (s Streams) ErrSize(lookup func(name string) (string, bool)) (width, height int) {
	return redrawableSize(s.Err, lookup)
}

func redrawableSize(stream io.Writer, lookup func(name string) (string, bool)) (width, height int) {
	if kind, _ := lookup("TERM"); kind == "dumb" {
		return 0, 0
	}
	return sizeOf(stream)
}
