package jsonvalue

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"unicode/utf8"
)

// CheckFile fails if a file is named .json, and its text is not a sequence of JSON values. A reader that also accepts YAML must call it
// first: YAML takes most mistakes in JSON for strings. The error begins with the name and the line.
func CheckFile(name, text string) error {
	if !strings.EqualFold(filepath.Ext(name), ".json") {
		return nil
	}
	if !utf8.ValidString(text) {
		return fmt.Errorf("%s: the text is not valid UTF-8; save the file as UTF-8", name)
	}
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
		return fmt.Errorf("%s:%d: the file is not valid JSON: %w", name, 1+strings.Count(text[:end], "\n"), err)
	}
}
