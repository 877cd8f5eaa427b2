package commandline

import (
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"holdfast/internal/cli"
)

// Block is a part of a long help: a paragraph, an item of a list, or lines that must stay as they are.
type Block struct {
	// Text has no line breaks, unless Verbatim is set.
	Text     string
	Verbatim bool
	// Marker is the beginning of an item, such as "  - " or "  1. ". It is empty for other blocks.
	Marker string
	// AfterGap is set if an empty line comes before the block.
	AfterGap bool
}

// Blocks splits a long help into its blocks.
func Blocks(text string) (blocks []Block) {
	marker := regexp.MustCompile(`^ +(-|\d+\.) `)
	afterGap := false
	for line := range strings.SplitSeq(strings.Trim(text, "\n"), "\n") {
		if strings.TrimSpace(line) == "" {
			afterGap = true
			continue
		}

		next := Block{Marker: marker.FindString(line), AfterGap: afterGap}
		next.Text = strings.TrimPrefix(line, next.Marker)
		next.Verbatim = next.Marker == "" && strings.HasPrefix(line, " ")
		afterGap = false

		if len(blocks) == 0 || !blocks[len(blocks)-1].absorb(next) {
			blocks = append(blocks, next)
		}
	}
	return blocks
}

// absorb adds a line to the block if the line continues it, and reports whether it does.
func (b *Block) absorb(line Block) bool {
	isItem := b.Marker != ""
	isIndented := isItem || b.Verbatim
	switch {
	case line.AfterGap || line.Marker != "" || line.Verbatim != isIndented:
		return false
	case b.Verbatim:
		b.Text += "\n" + line.Text
	default:
		b.Text += " " + strings.TrimSpace(line.Text)
	}
	return true
}

// reflow wraps the prose of a long help to a width. The result ends with a newline.
func reflow(text string, width int) string {
	var b strings.Builder
	for _, block := range Blocks(text) {
		if block.AfterGap {
			b.WriteString("\n")
		}
		if block.Verbatim {
			b.WriteString(block.Text + "\n")
		} else {
			b.WriteString(wrap(block.Marker, block.Text, width))
		}
	}
	return b.String()
}

// wrap breaks a text into lines between its words. The first line begins with prefix, and the others are indented as far. The result ends
// with a newline.
func wrap(prefix, text string, width int) string {
	var pieces []string
	for word := range strings.FieldsSeq(text) {
		// A word such as "type=bind,source=PATH,target=PATH" may break after a comma, if it fits on no line.
		if columns(prefix+word) > width {
			pieces = slices.AppendSeq(pieces, strings.SplitAfterSeq(" "+word, ","))
		} else {
			pieces = append(pieces, " "+word)
		}
	}
	pieces = slices.DeleteFunc(pieces, func(piece string) bool { return piece == "" })
	return cli.Fill(pieces, prefix, strings.Repeat(" ", columns(prefix)), width)
}

func columns(text string) int { return utf8.RuneCountInString(text) }
