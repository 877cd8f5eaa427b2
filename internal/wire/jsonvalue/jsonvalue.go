// Package jsonvalue handles the JSON that resources have as their value and their status.
//
//	r.Payload = jsonvalue.Wrap([]byte(`{"color":"red"}`))
//	tree, err := jsonvalue.Decode(r.Payload.Value)
package jsonvalue

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"
	"github.com/gogo/protobuf/types"

	"holdfast/errkind"
)

// TypeURL marks an Any whose bytes are JSON.
const TypeURL = "type.holdfast/json"

const (
	// MaxBytes limits the JSON of a resource's value and status together. The rest of the 1 MiB that an object may have is left for its
	// name, labels and meta, so that a value which was accepted once is accepted with any message.
	MaxBytes = 1_000_000
	// MaxDepth limits the nesting of objects and arrays.
	MaxDepth = 100
)

// Wrap returns JSON as an Any.
func Wrap(data []byte) *types.Any { return &types.Any{TypeUrl: TypeURL, Value: data} }

// Is reports whether an Any is marked as JSON. It is false for nil.
func Is(a *types.Any) bool { return a.GetTypeUrl() == TypeURL }

// IsUnmarked reports whether an Any holds JSON, but has no type URL. Clients in other languages omit the URL by mistake.
func IsUnmarked(a *types.Any) bool { return a != nil && a.TypeUrl == "" && Check("", a.Value) == nil }

// Check fails with errkind.Invalid unless data is one JSON value in UTF-8, and with errkind.Limit if that is nested too deeply. path is the
// field that the error names.
func Check(path string, data []byte) error { return CheckEnclosing(path, data, 0) }

// CheckEnclosing is Check for a document that has some levels of its own around the values of resources.
func CheckEnclosing(path string, data []byte, levels int) error {
	// The depth comes first, because the parsers report their own, higher limit as a syntax error. Counting is much faster than depth.
	most, brackets := MaxDepth+levels, bytes.Count(data, []byte("{"))+bytes.Count(data, []byte("["))
	if brackets > most && depth(data) > most {
		return &errkind.Error{
			Kind: errkind.Limit, Field: path, Max: fmt.Sprint(MaxDepth), Msg: fmt.Sprintf("is nested more than %d levels deep", MaxDepth),
		}
	}
	if !utf8.Valid(data) {
		return errkind.Field(path, "is not JSON: it is not valid UTF-8")
	}

	// This accepts the same as json.Valid, in a fraction of the time. Each write of a resource waits for it under the write lock.
	if jsontext.Value(data).IsValid(jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)) {
		return nil
	}
	err := json.Unmarshal(data, new(json.RawMessage))
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return errkind.Field(path, "is not JSON: %v, at byte %d", err, syntax.Offset)
	}
	return errkind.Field(path, "is not JSON: %v", err)
}

// depth returns how deeply brackets are nested outside of strings.
func depth(data []byte) (deepest int) {
	level, inString := 0, false
	for i := 0; i < len(data); i++ {
		switch c := data[i]; {
		case c == '"':
			inString = !inString
		case inString && c == '\\':
			i++
		case inString:
		case c == '{' || c == '[':
			level++
			deepest = max(deepest, level)
		case c == '}' || c == ']':
			level--
		}
	}
	return deepest
}

// Decode returns JSON as maps, slices, strings, booleans, nil and json.Number, which keeps every digit. It fails as Check does.
func Decode(data []byte) (tree any, err error) {
	if err := Check("value", data); err != nil {
		return nil, err
	}
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	err = d.Decode(&tree)
	return tree, err
}

// Encode returns a result of Decode as compact JSON with sorted keys.
func Encode(tree any) []byte {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(tree); err != nil { // impossible: it was decoded from JSON
		panic(fmt.Sprintf("jsonvalue: %v", err))
	}
	return bytes.TrimSuffix(b.Bytes(), []byte{'\n'})
}

// Same reports whether two Anys are equal, or are JSON that differs only in spacing and in the order of keys.
func Same(a, b *types.Any) bool {
	if equal := a.Equal(b); equal || !Is(a) || !Is(b) {
		return equal
	}

	x, errX := DecodeExact(a.Value)
	y, errY := DecodeExact(b.Value)
	if errX != nil || errY != nil || !reflect.DeepEqual(x, y) {
		return false
	}

	// The trees have only the last value of a duplicate key.
	_, aHidesValue := DuplicateKey(a.Value)
	_, bHidesValue := DuplicateKey(b.Value)
	if !aHidesValue && !bHidesValue {
		return true
	}

	var compactA, compactB bytes.Buffer
	return json.Compact(&compactA, a.Value) == nil && json.Compact(&compactB, b.Value) == nil && compactA.String() == compactB.String()
}
