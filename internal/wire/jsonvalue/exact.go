package jsonvalue

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"unicode"
	"unicode/utf16"
)

// A string of JSON may have one half of a surrogate pair, such as "\ud83d". JavaScript writes that when it cuts a text within an emoji.
// encoding/json replaces it with U+FFFD. To get it through unchanged, the functions here spell it as marker and its four digits.
const (
	marker       = '\ufdd0' // a noncharacter, which is spelled in the same way itself
	escapeLength = len(`\ud83d`)
)

// DecodeExact is Decode for a tree that is only compared, or is changed and passed to EncodeExact. It keeps lone surrogates.
func DecodeExact(data []byte) (any, error) {
	marked, _ := markSurrogates(data)
	if !bytes.Equal(marked, data) && !json.Valid(data) { // a marker after a backslash would become valid
		return Decode(data)
	}
	return Decode(marked)
}

// EncodeExact is Encode for a result of DecodeExact.
func EncodeExact(tree any) []byte {
	return bytes.ReplaceAll(Encode(tree), []byte(string(marker)), []byte(`\u`))
}

// HasLoneSurrogate reports whether JSON has a string that is not valid Unicode.
func HasLoneSurrogate(data []byte) bool {
	_, found := markSurrogates(data)
	return found
}

func markSurrogates(data []byte) (marked []byte, found bool) {
	if bytes.ContainsRune(data, marker) {
		data = bytes.ReplaceAll(data, []byte(string(marker)), fmt.Appendf(nil, `\u%04x`, marker))
	}
	if !bytes.Contains(data, []byte(`\u`)) {
		return data, false
	}

	for len(data) > 0 {
		length := 1
		switch unit := escapedUnit(data); {
		case utf16.IsSurrogate(unit) && utf16.DecodeRune(unit, escapedUnit(data[escapeLength:])) != unicode.ReplacementChar:
			length = 2 * escapeLength
		case utf16.IsSurrogate(unit), unit == marker:
			found = found || unit != marker
			marked, data = fmt.Appendf(marked, "%c%04x", marker, unit), data[escapeLength:]
			continue
		case data[0] == '\\': // the end of \\ does not start an escape
			length = min(2, len(data))
		}
		marked, data = append(marked, data[:length]...), data[length:]
	}
	return marked, found
}

// escapedUnit returns the number in the escape \uXXXX at the start of a text, or 0.
func escapedUnit(text []byte) rune {
	if len(text) < escapeLength || text[0] != '\\' || text[1] != 'u' {
		return 0
	}

	unit, _ := strconv.ParseUint(string(text[2:escapeLength]), 16, 16) // 0 if the text is no JSON
	return rune(unit)
}
