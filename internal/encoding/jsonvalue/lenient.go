package jsonvalue

import "strings"

// extra is something that people write in .json files, although JSON does not allow it. The value is its name in a warning.
type extra string

const (
	comments       extra = "comments"
	trailingCommas extra = "trailing commas"
	markers        extra = `"---"`
)

// documentMarker begins a document in YAML.
const documentMarker = "---"

// cleaner overwrites the extras in a text with spaces, so that everything else keeps its line and column. It does not check the text:
// whatever it does not recognize stays, and the JSON decoder refuses it.
type cleaner struct {
	text       string
	cleaned    []byte
	first      map[extra]int // the offset at which each kind of extra occurs first
	separators []int         // the offsets of the document markers that follow a value
	quoted     []int         // the offsets of the strings

	depth    int  // of the open brackets
	last     byte // the last byte that is neither white space nor an extra, or 0
	trailing int  // the offset of the last comma, if it follows a value and nothing has followed it; otherwise 0
}

func clean(text string) *cleaner {
	c := &cleaner{text: text, cleaned: []byte(text), first: map[extra]int{}}
	for at := 0; at < len(text); {
		at += c.step(at)
	}
	return c
}

// step handles what begins at an offset, and returns its length.
func (c *cleaner) step(at int) int {
	rest := c.text[at:]
	if n := commentLength(rest); n > 0 {
		c.blank(comments, at, n)
		return n
	}
	if c.isMarker(at) {
		if c.last != 0 {
			c.separators = append(c.separators, at)
		}
		c.blank(markers, at, len(documentMarker))
		return len(documentMarker)
	}
	if !isSpace(rest[0]) {
		c.token(at)
	}
	if rest[0] == '"' {
		c.quoted = append(c.quoted, at)
		return stringLength(rest)
	}
	return 1
}

// token keeps track of the brackets and commas.
func (c *cleaner) token(at int) {
	b, trailing := c.text[at], 0
	switch b {
	case '[', '{':
		c.depth++
	case ']', '}':
		c.depth--
		if c.trailing != 0 {
			c.blank(trailingCommas, c.trailing, 1)
		}
	case ',':
		if followsValue := strings.IndexByte("[{,:", c.last) < 0; followsValue {
			trailing = at
		}
	}
	c.last, c.trailing = b, trailing
}

// isMarker reports whether a document marker begins at an offset. As in YAML, it must be the first word of its line.
func (c *cleaner) isMarker(at int) bool {
	after, found := strings.CutPrefix(c.text[at:], documentMarker)
	beginsLine := at == 0 || c.text[at-1] == '\n'
	return found && beginsLine && c.depth == 0 && (after == "" || isSpace(after[0]))
}

func (c *cleaner) blank(what extra, at, length int) {
	if _, seen := c.first[what]; !seen {
		c.first[what] = at
	}
	for i := at; i < at+length; i++ {
		if c.cleaned[i] != '\n' {
			c.cleaned[i] = ' '
		}
	}
}

// commentLength returns the length of the comment at the start of a text, or 0. A block comment that never ends is no comment.
func commentLength(text string) int {
	switch {
	case strings.HasPrefix(text, "#"), strings.HasPrefix(text, "//"):
		if end := strings.IndexAny(text, "\r\n"); end >= 0 {
			return end
		}
		return len(text)
	case strings.HasPrefix(text, "/*"):
		if body, _, ends := strings.Cut(text[len("/*"):], "*/"); ends {
			return len("/*") + len(body) + len("*/")
		}
	}
	return 0
}

// stringLength returns the length of the string at the start of a text, with its quotes.
func stringLength[Text string | []byte](text Text) int {
	for i := 1; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case '"':
			return i + 1
		}
	}
	return len(text)
}

func isSpace(b byte) bool { return b == ' ' || b == '\t' || b == '\r' || b == '\n' }
