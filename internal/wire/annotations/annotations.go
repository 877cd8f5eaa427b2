// Package annotations reads the name and the labels of a stored resource without decoding it. That is about ten times as fast, and does not
// touch the resource's value.
//
//	tier, ok := annotations.OfResource(data).Label("tier")
package annotations

import (
	"google.golang.org/protobuf/encoding/protowire"

	"holdfast/internal/wire/protofield"
)

// The numbers of the fields in a resource, in its annotations, and in an entry of their labels.
const (
	fieldAnnotations = 3

	fieldName   = 1
	fieldLabels = 2

	fieldKey   = 1
	fieldValue = 2
)

// Encoded is an api.Annotations as this project's code has encoded it. Other encoders may repeat a field, and then the last one counts.
type Encoded []byte

// OfResource returns the annotations of an encoded api.Resource.
func OfResource(data []byte) Encoded {
	content, _, _ := next(data, fieldAnnotations)
	return content
}

// Name returns the name.
func (a Encoded) Name() []byte {
	name, _, _ := next(a, fieldName)
	return name
}

// Label returns the value of a label, and whether the label exists.
func (a Encoded) Label(key string) (value []byte, ok bool) {
	for entry, rest, found := next(a, fieldLabels); found; entry, rest, found = next(rest, fieldLabels) {
		if stored, _, _ := next(entry, fieldKey); string(stored) == key {
			value, _, _ = next(entry, fieldValue)
			return value, true
		}
	}
	return nil, false
}

// next returns the content of the first field with a number, and the data after that field.
func next(data []byte, wanted protowire.Number) (content, rest []byte, found bool) {
	for len(data) > 0 {
		number, _, content, size := protofield.First(data)
		if size < 0 {
			break
		}
		data = data[size:]
		if number == wanted {
			return content, data, true
		}
	}
	return nil, nil, false
}
