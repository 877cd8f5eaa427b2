package cli

import (
	"os"
	"strings"

	"golang.org/x/term"
)

// Colour is a colour of text on a terminal.
type Colour string

// Colours, as the codes that switch them on.
const (
	Red    Colour = "\x1b[31m"
	Green  Colour = "\x1b[32m"
	Yellow Colour = "\x1b[33m"
)

// Colours reports whether the output may have colours: Out is a terminal that knows them, and the user did not set
// NO_COLOR. lookup returns a variable of the environment.
func (s Streams) Colours(lookup func(name string) (string, bool)) bool {
	f, ok := s.Out.(*os.File)
	if !ok || !term.IsTerminal(int(f.Fd())) {
		return false
	}
	no, _ := lookup("NO_COLOR")
	kind, _ := lookup("TERM")
	return no == "" && kind != "dumb" // an empty NO_COLOR counts as not set: https://no-color.org
}

// CleanKeepingColours is Clean for a line that a program has printed: it keeps tabs, and the codes for colours and bold text. They end
// with the line.
func CleanKeepingColours(line string) string {
	const reset = "\x1b[0m"
	var b strings.Builder
	coloured := false
	for line != "" {
		n := strings.IndexAny(line, "\t\x1b")
		if n < 0 {
			n = len(line)
		}
		b.WriteString(Clean(line[:n]))
		line = line[n:]
		if line == "" {
			break
		}
		length := 1
		if code := colourCode(line); code > 0 {
			length, coloured = code, true
		}
		if line[0] == '\t' || length > 1 {
			b.WriteString(line[:length])
		} else {
			b.WriteString(Clean(line[:length]))
		}
		line = line[length:]
	}
	if coloured {
		b.WriteString(reset)
	}
	return b.String()
}

// colourCode returns the length of the code for a colour with which s begins, such as "\x1b[1;31m", or 0.
func colourCode(s string) int {
	if !strings.HasPrefix(s, "\x1b[") {
		return 0
	}
	end := 2 + len(s[2:]) - len(strings.TrimLeft(s[2:], "0123456789;"))
	if end == len(s) || s[end] != 'm' {
		return 0
	}
	return end + 1
}

// Paint returns text in a colour, or as it is if the output has no colours. The codes take no space on the terminal,
// so align the text first. Text from the cluster must have gone through Clean.
func (p Printer) Paint(c Colour, text string) string {
	if !p.Colours {
		return text
	}
	return string(c) + text + "\x1b[0m"
}
