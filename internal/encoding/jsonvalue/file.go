package jsonvalue

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"
)

// CleanFile prepares the text of a file for a reader that also accepts YAML. Such a reader must call it first, because YAML takes most
// mistakes in JSON for strings. The text of a file that is not named .json is returned as it is.
//
// A .json file must be a sequence of JSON values. It may also have comments (#, // and /* */), trailing commas and YAML's "---". CleanFile
// replaces these with spaces, except for a "---" that follows a value, and returns a warning for the first of each kind. Warnings and
// errors begin with the name and the line.
func CleanFile(name, text string) (cleaned string, warnings []string, _ error) {
	if !strings.EqualFold(filepath.Ext(name), ".json") {
		return text, nil, nil
	}
	if !utf8.ValidString(text) {
		return "", nil, fmt.Errorf("%s: the text is not valid UTF-8; save the file as UTF-8", name)
	}
	c := clean(text)
	if err := checkValues(name, string(c.cleaned)); err != nil {
		return "", nil, err
	}
	for _, at := range c.separators { // without them, YAML cannot read several values
		copy(c.cleaned[at:], documentMarker)
	}
	byOffset := func(a, b extra) int { return cmp.Compare(c.first[a], c.first[b]) }
	for _, what := range slices.SortedFunc(maps.Keys(c.first), byOffset) {
		const format = "%s:%d: JSON does not allow %s; ctl reads the file anyway, but other programs may refuse it"
		warnings = append(warnings, fmt.Sprintf(format, name, lineAt(text, c.first[what]), what))
	}
	return string(c.cleaned), warnings, nil
}

// checkValues fails if a text is not a sequence of JSON values.
func checkValues(name, text string) error {
	for d := json.NewDecoder(strings.NewReader(text)); ; {
		rest := text[d.InputOffset():]
		err := d.Decode(new(json.RawMessage))
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			continue
		}
		// Unlike the decoder, Unmarshal says where the fault is.
		end := len(text)
		if syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal([]byte(rest), new(json.RawMessage))); ok {
			end -= len(rest) - max(0, int(syntax.Offset)-1)
		}
		return fmt.Errorf("%s:%d: the file is not valid JSON: %w", name, lineAt(text, end), err)
	}
}

func lineAt(text string, offset int) int { return 1 + strings.Count(text[:offset], "\n") }
