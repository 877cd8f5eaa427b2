package jsonvalue

import (
	"fmt"
	"regexp"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"
)

// ForYAML returns JSON in a spelling that a YAML parser reads as the same values. YAML parsers refuse the escape \/ and surrogate pairs,
// and refuse or change some characters that a string of JSON may contain as they are. The result is still JSON, with the same lines.
//
// Any other text, such as YAML, is returned as it is.
func ForYAML(text string) string {
	if checkValues("", text) != nil {
		return text
	}
	// JSON has these only in strings. The second alternative skips the other escapes, so that the end of \\ does not count as the start
	// of one.
	suspect := regexp.MustCompile(`(?i:\\ud[89ab]..\\ud[c-f]..)|\\.|[\x{7f}-\x{9f}\x{2028}\x{2029}\x{feff}\x{fffe}\x{ffff}]`)
	return suspect.ReplaceAllStringFunc(text, respell)
}

// respell returns an escape or a character of a string as both JSON and YAML read it.
func respell(part string) string {
	const pairLength = len(`\ud83d\ude80`)
	switch {
	case part == `\/`:
		return "/"
	case len(part) == pairLength:
		high, _ := strconv.ParseUint(part[2:6], 16, 16) // the text is valid JSON
		low, _ := strconv.ParseUint(part[8:], 16, 16)
		return string(utf16.DecodeRune(rune(high), rune(low)))
	case part[0] == '\\':
		return part
	}
	character, _ := utf8.DecodeRuneInString(part)
	return fmt.Sprintf(`\u%04x`, character)
}
