package cli

import (
	"io"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"holdfast/internal/cli/display"
)

// ShortTime returns a time as the user's clock shows it. Within half a year of now, it has seconds in place of the year.
func ShortTime(at, now time.Time) string {
	const halfYear = 183 * 24 * time.Hour
	at = at.In(now.Location())
	if now.Sub(at).Abs() < halfYear {
		return at.Format("Jan 02 15:04:05")
	}
	return at.Format("2006-01-02 15:04")
}

// ForPeople rewrites a message for a terminal. Managers write times in UTC and quote engines, because they do not know who reads that.
// The text must not be the output of a container.
func ForPeople(text string, now time.Time) string {
	text = display.PlainExits(text)
	for _, m := range slices.Backward(TimesIn(text)) {
		text = text[:m.Start] + phrase(text[:m.Start], m, now) + text[m.End:]
	}
	return text
}

// Mention is a time in a sentence, with its preposition.
type Mention struct {
	Start, End  int // of both, in the sentence
	Preposition string
	Exact       string // the time as it is written
	At          time.Time
}

// TimesIn finds the times in a sentence. Stored messages, the notes of managers and the errors of engines have them only as text.
func TimesIn(text string) (all []Mention) {
	if !strings.Contains(text, ":") {
		return nil
	}

	// The preposition tells a time in a sentence from one in a command.
	times := regexp.MustCompile(`\b(at|since|until|from|on|before|after) (\d{4}-\d\d-\d\dT[\d:.]+(?:Z|[+-]\d\d:\d\d))`)
	for _, found := range times.FindAllStringSubmatchIndex(text, -1) {
		preposition, exact := text[found[2]:found[3]], text[found[4]:found[5]]
		at, err := time.Parse(time.RFC3339, exact)
		if isFlag := strings.HasSuffix(text[:found[0]], "-"); err == nil && !isFlag {
			all = append(all, Mention{Start: found[0], End: found[1], Preposition: preposition, Exact: exact, At: at})
		}
	}
	return all
}

// phrase returns the words for a time that follows some text. For a restart, people want to know how long it takes.
func phrase(before string, m Mention, now time.Time) string {
	wait := m.At.Sub(now).Round(time.Second)
	switch isRestart := strings.HasSuffix(before, "again ") && m.Preposition == "at"; {
	case !isRestart:
		return m.Preposition + " " + ShortTime(m.At, now)
	case wait <= 0:
		return "now"
	}
	return "in " + display.Duration(wait)
}

// Prose is ForPeople if the output goes to a terminal. Otherwise it returns the text as it is.
func (p Printer) Prose(text string) string {
	if p.Width == 0 {
		return text
	}
	return ForPeople(text, p.Now)
}

// Paragraph prints a text after an indent. On a terminal, it breaks the lines between words, and indents the later lines further.
func (p Printer) Paragraph(indent, text string) error {
	_, err := io.WriteString(p.Out, Wrap(Clean(text), indent, indent+"  ", p.Width))
	return err
}

// Field is a part of a description, such as the ports of a service.
type Field struct {
	Label string
	Lines []string
}

// Line returns a field with one line.
func Line(label, line string) Field { return Field{Label: label, Lines: []string{line}} }

// Fields prints labels with their lines beside them. It leaves out what is empty.
func (p Printer) Fields(fields []Field) error {
	width := 0
	for _, f := range fields {
		if strings.Join(f.Lines, "") != "" {
			width = max(width, len(f.Label)+tightGap)
		}
	}

	var b strings.Builder
	blank := strings.Repeat(" ", width)
	for _, f := range fields {
		label := f.Label
		for _, line := range f.Lines {
			if line != "" {
				b.WriteString(Wrap(Clean(line), label+blank[len(label):], blank+"  ", p.Width))
				label = ""
			}
		}
	}
	_, err := io.WriteString(p.Out, b.String())
	return err
}

// Wrap returns a text as lines of at most width characters, or as one line if width is 0. The first line begins with first, and the
// others with rest. It splits no word, and no command, since people copy that.
func Wrap(text, first, rest string, width int) string {
	if width == 0 || utf8.RuneCountInString(first+text) <= width {
		return first + text + "\n"
	}

	words := wordsOf(text)
	for i := range words {
		words[i] = " " + words[i]
	}
	return Fill(words, first, rest, width)
}

// Fill puts as many pieces into each line as fit, and at least one. A piece may begin with a space, which is dropped at the start of a
// line.
func Fill(pieces []string, first, rest string, width int) string {
	lines := []string{first}
	for i, piece := range pieces {
		switch last := len(lines) - 1; {
		case i == 0:
			lines[0] += strings.TrimPrefix(piece, " ")
		case utf8.RuneCountInString(lines[last]+piece) <= width:
			lines[last] += piece
		default:
			lines = append(lines, rest+strings.TrimPrefix(piece, " "))
		}
	}
	return strings.Join(lines, "\n") + "\n"
}

// wordsOf splits a text where a line may end. A command after a colon counts as one word, up to the end of its clause.
func wordsOf(text string) (words []string) {
	inCommand := false
	for _, word := range strings.Fields(text) {
		last := len(words) - 1
		isProgram := word == "ctl" || word == "managerd" || word == "docker"
		beginsCommand := isProgram && last >= 0 && strings.HasSuffix(words[last], ":")

		if inCommand || (beginsCommand && words[last] == "See:") {
			words[last] += " " + word
		} else {
			words = append(words, word)
		}
		inCommand = (inCommand || beginsCommand) && !strings.ContainsAny(word[len(word)-1:], ";,.)")
	}
	return words
}
