package records

import (
	"fmt"
	"strings"
	"time"

	"github.com/gogo/protobuf/types"
	"google.golang.org/protobuf/encoding/protowire"

	"holdfast/internal/wire/protofield"
)

// The numbers of fields that all kinds have.
const (
	FieldMeta  = 2
	fieldSpec  = 3 // or the annotations, in a kind without a spec
	FieldFirst = 1 // the annotations in a spec, the name in annotations, and the number in a version

	fieldUpdatedAt   = 3 // these are in the meta
	fieldGeneration  = 1001
	fieldSpecVersion = 1003
	fieldSpecAt      = 1004
)

// The numbers of more fields in the meta.
const (
	FieldCreatedVersion = 1000
	FieldSpecActor      = 1005
	FieldSpecMessage    = 1006
)

// The numbers of fields in a resource.
const (
	FieldResourceAnnotations = 3
	fieldResourceKind        = 4
	FieldResourcePayload     = 5
	FieldResourceStatus      = 1000
	FieldResourceTTL         = 1001
	FieldResourceSession     = 1002
	FieldResourceOwner       = 1003
	FieldResourceFinalizers  = 1004
	FieldResourceDeletedAt   = 1005
)

// Field returns the content of a field in an encoded message, without decoding the message. It is nil if the field is not there.
func Field(data []byte, field protowire.Number) []byte {
	f, _ := protofield.Last(data, field)
	return f.Bytes
}

// Generation returns the generation of an encoded object.
func Generation(data []byte) uint64 {
	f, _ := protofield.Last(Field(data, FieldMeta), fieldGeneration)
	return f.Varint
}

// SpecAt returns when the spec of an encoded object last changed.
func SpecAt(data []byte) (revision uint64, at time.Time) {
	meta := Field(data, FieldMeta)
	var when types.Timestamp
	since := Field(meta, fieldSpecAt)
	if since == nil {
		since = Field(meta, fieldUpdatedAt)
	}
	if err := when.Unmarshal(since); err != nil { // impossible: the leader encoded it
		panic(fmt.Sprintf("store: decode the time of a spec: %v", err))
	}
	index, _ := protofield.Last(Field(meta, fieldSpecVersion), FieldFirst)
	return index.Varint, Time(&when)
}

// hasSpec reports whether the kind has a spec, and not only annotations.
func (t *Table) hasSpec() bool { return strings.HasPrefix(t.Kind.Annotations, "spec.") }

// Name returns the name in the annotations of an encoded object.
func (t *Table) Name(data []byte) []byte {
	annotations := Field(data, fieldSpec)
	if t.hasSpec() {
		annotations = Field(annotations, FieldFirst)
	}
	return Field(annotations, FieldFirst)
}

// Head returns the beginning of an encoded object, up to the end of its ID, its meta, and its spec or annotations.
func Head(data []byte) []byte {
	end := 0
	for at := 0; at < len(data); {
		number, _, _, size := protofield.First(data[at:])
		if size < 0 {
			return data
		}
		at += size
		if number <= fieldSpec {
			end = at
		}
	}
	return data[:end]
}

// Essence returns an encoded object without its status: only the ID, the meta and the spec.
func (t *Table) Essence(data []byte) []byte {
	hasSpec := t.hasSpec()
	if !hasSpec && (!t.HasResources() || Field(data, FieldResourceStatus) == nil) {
		return data
	}
	var short []byte
	for f, err := range protofield.All(data) {
		if err != nil { // impossible: the leader encoded it
			panic(fmt.Sprintf("store: decode a %s: %v", t.Kind.Noun, err))
		}
		isContent := !hasSpec && f.Number != FieldResourceStatus
		if f.Number <= fieldSpec || isContent {
			short = append(short, f.Raw...)
		}
	}
	if len(short) == len(data) {
		return data // to share its memory with the change log
	}
	return short
}

// ResourceKind returns the kind of an encoded resource in lower case, or "" for an object of another table.
func (t *Table) ResourceKind(data []byte) string {
	if !t.HasResources() {
		return ""
	}
	return KindOfResource(data)
}

// KindOfResource returns the kind of an encoded resource in lower case.
func KindOfResource(data []byte) string {
	return strings.ToLower(string(Field(data, fieldResourceKind)))
}

// IsOfKind reports whether KindOfResource returns a kind. It reads nothing after that field.
func IsOfKind(data []byte, kind string) bool {
	for len(data) > 0 {
		number, _, content, size := protofield.First(data)
		if size < 0 {
			break
		}
		if number == fieldResourceKind {
			return string(content) == kind || strings.ToLower(string(content)) == kind
		}
		data = data[size:]
	}
	return kind == ""
}

// QualifiedName returns the value of a record in the derived index, or "" if it has none.
func (t *Table) QualifiedName(r Record) string {
	if !t.HasResources() || !r.Exists() {
		return ""
	}
	return Qualify(string(Field(r.Data, fieldResourceKind)), string(t.Name(r.Data)))
}

// Qualify returns a value in the derived index. A kind is the name of an extension, so it contains no slash.
func Qualify(kind, name string) string { return strings.ToLower(kind + "/" + name) }
