package resource

import (
	"encoding/json"
	"errors"
	"io"
	"strings"
	"unicode/utf8"

	"holdfast/internal/wire/jsonvalue"
)

// isJSON reports whether text is a sequence of JSON values. YAML accepts most JSON, but neither several values in a row nor all escapes.
func isJSON(text string) bool {
	for d := json.NewDecoder(strings.NewReader(text)); utf8.ValidString(text); {
		if err := d.Decode(new(json.RawMessage)); err != nil {
			return errors.Is(err, io.EOF)
		}
	}
	return false
}

// jsonReader reads valid JSON. Unlike encoding/json, it refuses duplicate keys and knows the line of each resource.
type jsonReader struct {
	*json.Decoder
	text     string
	counted  int // bytes of text
	newlines int // in these bytes
}

func readJSON(text string) (all []document, _ error) {
	r := &jsonReader{Decoder: json.NewDecoder(strings.NewReader(text)), text: text}
	r.UseNumber()
	for inList := false; ; {
		token, err := r.Token()
		switch {
		case errors.Is(err, io.EOF):
			return all, nil
		case err != nil:
			return nil, err
		case token == json.Delim('[') && !inList, token == json.Delim(']'):
			inList = !inList
			continue
		}
		d := document{line: r.line()}
		if d.tree, err = r.value(token, 1); err != nil {
			return nil, err
		}
		all = append(all, d)
	}
}

// Token refuses a string that the decoder would change.
func (r *jsonReader) Token() (json.Token, error) {
	start := r.InputOffset()
	token, err := r.Decoder.Token()

	text, _ := token.(string)
	if strings.ContainsRune(text, utf8.RuneError) && jsonvalue.HasLoneSurrogate([]byte(r.text[start:r.InputOffset()])) {
		return nil, errorAt(r.line(), "a string has one half of a surrogate pair, which is not valid Unicode")
	}
	return token, err
}

// line returns the line of the last token.
func (r *jsonReader) line() int {
	offset := int(r.InputOffset())
	r.newlines += strings.Count(r.text[r.counted:offset], "\n")
	r.counted = offset
	return r.newlines + 1
}

// value reads the value that begins with a token.
func (r *jsonReader) value(first json.Token, depth int) (any, error) {
	if _, isContainer := first.(json.Delim); !isContainer {
		return first, nil
	}
	if depth > maxDepth {
		return nil, errTooDeep(r.line())
	}
	if first == json.Delim('{') {
		return r.object(depth)
	}
	array := []any{}
	for r.More() {
		element, err := r.next(depth + 1)
		if err != nil {
			return nil, err
		}
		array = append(array, element)
	}
	_, err := r.Token() // the closing bracket
	return array, err
}

func (r *jsonReader) next(depth int) (any, error) {
	token, err := r.Token()
	if err != nil {
		return nil, err
	}
	return r.value(token, depth)
}

func (r *jsonReader) object(depth int) (map[string]any, error) {
	object := map[string]any{}
	for r.More() {
		token, err := r.Token()
		if err != nil {
			return nil, err
		}
		key, _ := token.(string) // the text is valid
		if _, seen := object[key]; seen {
			return nil, errorAt(r.line(), "duplicate key %q", key)
		}
		if object[key], err = r.next(depth + 1); err != nil {
			return nil, err
		}
	}
	_, err := r.Token() // the closing brace
	return object, err
}
