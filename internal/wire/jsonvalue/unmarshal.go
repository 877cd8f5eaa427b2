package jsonvalue

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"math/big"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// Unmarshal is json.Unmarshal into a pointer to a zero value, and reads what a JSON Schema has checked. So a key with the exact case of a
// field wins over other spellings, and a number such as 2.0 is an integer. A type with its own UnmarshalJSON gets its text unchanged.
func Unmarshal(data []byte, into any) error {
	err := json.Unmarshal(data, into)
	if _, isMismatch := errors.AsType[*json.UnmarshalTypeError](err); !isMismatch && (err != nil || !HasSimilarKeys(data)) {
		return err
	}

	value := reflect.ValueOf(into).Elem()
	value.SetZero()
	return json.Unmarshal(spellFor(value.Type(), bytes.TrimSpace(data)), into)
}

// spellFor returns valid JSON in the spelling that encoding/json needs for a type.
func spellFor(t reflect.Type, data []byte) []byte {
	if reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]()) {
		return data
	}

	switch kind := t.Kind(); {
	case kind == reflect.Pointer:
		return spellFor(t.Elem(), data)
	case reflect.Int <= kind && kind <= reflect.Uintptr:
		return asInteger(data)
	case kind == reflect.Struct && data[0] == '{':
		return join(data, spellFields(fieldsOf(t, nil), membersOf(data)))
	case kind == reflect.Map && data[0] == '{', (kind == reflect.Slice || kind == reflect.Array) && data[0] == '[':
		members := membersOf(data)
		for i, m := range members {
			members[i].value = spellFor(t.Elem(), m.value)
		}
		return join(data, members)
	}
	return data
}

// asInteger returns a whole number without a fraction and an exponent, and any other JSON as it is.
func asInteger(data []byte) []byte {
	const maxDigits = 400 // the exact value of 1e999999 would take long to compute
	_, exponent, _ := strings.Cut(strings.ToLower(string(data)), "e")
	power, err := strconv.ParseInt(cmp.Or(exponent, "0"), 10, 16)
	if err != nil || max(power, -power) > maxDigits || len(data) > maxDigits {
		return data
	}

	number, ok := new(big.Rat).SetString(string(data))
	if !ok || !number.IsInt() {
		return data
	}
	return number.Num().Append(nil, 10)
}

// member is a field of an object, or an element of an array.
type member struct {
	key   string
	value json.RawMessage
}

// membersOf splits a valid object or array, so the decoder cannot fail.
func membersOf(data []byte) (all []member) {
	d := json.NewDecoder(bytes.NewReader(data))
	_, _ = d.Token()

	for d.More() {
		var m member
		if data[0] == '{' {
			key, _ := d.Token()
			m.key, _ = key.(string)
		}
		if d.Decode(&m.value) != nil {
			break
		}
		all = append(all, m)
	}
	return all
}

// join returns members between the brackets of an object or an array.
func join(original []byte, members []member) []byte {
	data := []byte{original[0]}
	for i, m := range members {
		if i > 0 {
			data = append(data, ',')
		}
		if original[0] == '{' {
			data = append(append(data, Encode(m.key)...), ':')
		}
		data = append(data, m.value...)
	}
	return append(data, original[len(original)-1])
}

// spellFields returns the members for a struct, without those that only resemble a field which has its exact key.
func spellFields(fields []reflect.StructField, members []member) (kept []member) {
	hasKey := map[string]bool{}
	for _, m := range members {
		hasKey[m.key] = true
	}

	for _, m := range members {
		exact := slices.IndexFunc(fields, func(f reflect.StructField) bool { return f.Name == m.key })
		similar := slices.IndexFunc(fields, func(f reflect.StructField) bool { return strings.EqualFold(f.Name, m.key) })
		switch {
		case exact >= 0:
			m.value = spellFor(fields[exact].Type, m.value)
		case similar < 0:
		case hasKey[fields[similar].Name]:
			continue
		default:
			m.value = spellFor(fields[similar].Type, m.value)
		}
		kept = append(kept, m)
	}
	return kept
}

// fieldsOf returns the fields of a struct with their names in JSON. Its own come before those of embedded structs, which they hide. outer
// has the structs that embed this one.
func fieldsOf(t reflect.Type, outer []reflect.Type) []reflect.StructField {
	var own, promoted []reflect.StructField
	for f := range t.Fields() {
		tag := f.Tag.Get("json")
		name, _, _ := strings.Cut(tag, ",")
		inner := f.Type
		if inner.Kind() == reflect.Pointer {
			inner = inner.Elem()
		}

		isEmbedded := f.Anonymous && inner.Kind() == reflect.Struct
		switch {
		case tag == "-", !f.IsExported() && !isEmbedded:
		case !isEmbedded || name != "":
			f.Name = cmp.Or(name, f.Name)
			own = append(own, f)
		case !slices.Contains(outer, inner):
			promoted = append(promoted, fieldsOf(inner, append(outer, t))...)
		}
	}
	return append(own, promoted...)
}
