package jsonvalue

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"github.com/tailscale/hujson"
)

// CleanFile prepares the text of a file for a reader that also accepts YAML. Such a reader must call it first, because YAML takes most
// mistakes in JSON for strings. The text of a file that is not named .json is returned as it is.
//
// A .json file must be a sequence of JSON values. A single value may also have comments (// and /* */) and trailing commas. CleanFile
// replaces these with spaces, and returns a warning about the first. Warnings and errors begin with the name and the line.
func CleanFile(name, text string) (cleaned string, warnings []string, _ error) {
	if !strings.EqualFold(filepath.Ext(name), ".json") {
		return text, nil, nil
	}
	if !utf8.ValidString(text) {
		return "", nil, fmt.Errorf("%s: the text is not valid UTF-8; save the file as UTF-8", name)
	}
	if checkValues(name, text) == nil {
		return text, nil, nil
	}

	standard, err := hujson.Standardize([]byte(text + "\n")) // a comment must end before the file does
	if err != nil {
		return "", nil, notJSON(name, err)
	}
	cleaned = string(standard[:len(text)])
	if err := checkValues(name, cleaned); err != nil {
		return "", nil, err
	}

	at := FirstDifference(text, cleaned)
	what := "comments"
	if text[at] == ',' {
		what = "trailing commas"
	}
	const format = "%s:%d: JSON does not allow %s; ctl reads the file anyway, but other programs may refuse it"
	return cleaned, []string{fmt.Sprintf(format, name, lineAt(text, at), what)}, nil
}

// notJSON rewords an error of package hujson, which has the line only in its text.
func notJSON(name string, err error) error {
	var line, column int
	if _, noLine := fmt.Sscanf(err.Error(), "hujson: line %d, column %d:", &line, &column); noLine != nil {
		return fmt.Errorf("%s: the file is not valid JSON: %w", name, err)
	}
	return fmt.Errorf("%s:%d: the file is not valid JSON: %w", name, line, errors.Unwrap(err))
}

// FirstDifference returns the offset of the first byte in which two texts differ.
func FirstDifference(a, b string) (at int) {
	for at < min(len(a), len(b)) && a[at] == b[at] {
		at++
	}
	return at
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
