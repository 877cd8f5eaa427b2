package display

import "strings"

// CutBytes returns valid UTF-8 with at most limit bytes of a text. If the text is longer, the mark follows.
func CutBytes(text string, limit int, mark string) string {
	text = strings.ToValidUTF8(text, "\uFFFD")
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit], "") + mark
}
