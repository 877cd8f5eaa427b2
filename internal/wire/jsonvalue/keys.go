package jsonvalue

import (
	"bytes"
	"encoding/json"
	"slices"
)

// DuplicateKey returns a key that an object in valid JSON has twice. Readers disagree on which of the two values counts.
func DuplicateKey(data []byte) (key string, found bool) {
	return repeatedKey(data, func(key []byte) []byte { return key })
}

// HasSimilarKeys reports whether an object in valid JSON has two keys that differ at most in case.
func HasSimilarKeys(data []byte) bool {
	_, found := repeatedKey(data, func(key []byte) []byte {
		if !slices.ContainsFunc(key, func(b byte) bool { return b > 'z' || ('A' <= b && b <= 'Z') }) {
			return key
		}
		return bytes.ToLower(bytes.ToUpper(key)) // some letters have two lower cases
	})
	return found
}

// repeatedKey looks for two keys of one object that have the same normal form. It decodes no value, since tables call it for each read.
func repeatedKey(data []byte, normalize func([]byte) []byte) (key string, found bool) {
	keys := make([][]byte, 0, 32) // of all objects that are open
	starts := make([]int, 0, 8)   // where in keys each of these objects begins
	var lastString []byte

	for i := 0; i < len(data); i++ {
		switch c := data[i]; {
		case c == '"':
			lastString = data[i : i+stringLength(data[i:])]
			i += len(lastString) - 1
		case c == ':':
			keys = append(keys, normalize(unquote(lastString)))
		case c == '{':
			starts = append(starts, len(keys))
		case c == '}' && len(starts) > 0:
			start := starts[len(starts)-1]
			slices.SortFunc(keys[start:], bytes.Compare)
			for n := start + 1; n < len(keys); n++ {
				if bytes.Equal(keys[n-1], keys[n]) {
					return string(keys[n]), true
				}
			}
			keys, starts = keys[:start], starts[:len(starts)-1]
		}
	}
	return "", false
}

func unquote(quoted []byte) []byte {
	if !bytes.ContainsRune(quoted, '\\') {
		return bytes.Trim(quoted, `"`)
	}

	var text string
	if json.Unmarshal(quoted, &text) != nil {
		return quoted
	}
	return []byte(text)
}

// stringLength returns the length of the string at the start of a text, with its quotes.
func stringLength(text []byte) int {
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
