// Package protofield walks the fields of an encoded protobuf message, for code that cannot afford to decode it, or has no type for it.
//
//	for f, err := range protofield.All(data) {
package protofield

import (
	"iter"

	"google.golang.org/protobuf/encoding/protowire"
)

// Field is one occurrence of a field. Its slices are parts of the message.
type Field struct {
	Number protowire.Number
	Type   protowire.Type
	Varint uint64 // the value, if the type is that
	Bytes  []byte // the content, if the type is length-delimited
	Raw    []byte // the tag and the value
}

// Is reports whether a field has a number and a type.
func (f *Field) Is(number protowire.Number, t protowire.Type) bool {
	return f.Number == number && f.Type == t
}

// All yields the fields of a message. If that is malformed, it ends with an error and an empty field.
func All(data []byte) iter.Seq2[Field, error] {
	return func(yield func(Field, error) bool) {
		for len(data) > 0 {
			var f Field
			err := f.read(data)
			if !yield(f, err) || err != nil {
				return
			}
			data = data[len(f.Raw):]
		}
	}
}

// Last returns the occurrence of a field that counts, or an empty one if there is none. valid is false if the message is malformed.
func Last(data []byte, number protowire.Number) (last Field, valid bool) {
	var found []byte
	for len(data) > 0 { // not All, which is slower: each member does this a dozen times for a write
		n, _, _, size := First(data)
		if size < 0 {
			return Field{}, false
		}
		if n == number {
			found = data
		}
		data = data[size:]
	}
	if found == nil {
		return Field{}, true
	}
	err := last.read(found)
	return last, err == nil
}

func (f *Field) read(data []byte) error {
	number, kind, content, size := First(data)
	if size < 0 {
		return protowire.ParseError(size)
	}
	f.Number, f.Type, f.Raw = number, kind, data[:size]
	if kind == protowire.VarintType {
		f.Varint, _ = protowire.ConsumeVarint(content)
	} else {
		f.Bytes = content
	}
	return nil
}

// First returns the first field of a message, and its size with the tag. It is faster than All, for walks through large messages. content
// is that of a length-delimited field, the encoded number of a varint, and otherwise nil. A negative size is an error for
// protowire.ParseError.
func First(data []byte) (number protowire.Number, kind protowire.Type, content []byte, size int) {
	const more, lowestTag = 0x80, 1 << 3
	if len(data) >= 2 && data[0] >= lowestTag && data[0] < more && data[1] < more { // the usual case: a tag and a number of one byte each
		number, kind = protowire.DecodeTag(uint64(data[0]))
		size = 2 + int(data[1])
		if kind == protowire.BytesType && size <= len(data) {
			return number, kind, data[2:size], size
		}
		if kind == protowire.VarintType {
			return number, kind, data[1:2], 2
		}
	}
	number, kind, tag := protowire.ConsumeTag(data)
	switch {
	case tag < 0:
		return 0, 0, nil, tag
	case kind == protowire.BytesType:
		content, size = protowire.ConsumeBytes(data[tag:])
	default:
		size = protowire.ConsumeFieldValue(number, kind, data[tag:])
		if size > 0 && kind == protowire.VarintType {
			content = data[tag:][:size]
		}
	}
	if size < 0 {
		return 0, 0, nil, size
	}
	return number, kind, content, tag + size
}
