// Package clusterformat says which cluster format has added which field. Managers and clients use it to refuse a write that some managers
// could not read or would ignore:
//
//	if f, found := clusterformat.NewerThan(format).FirstSetIn(request); found {
//		return clusterformat.Refusal(f.What, f.Format, format)
//	}
//
// The check in the managers is not enough. A leader of an earlier release does not know the field, and so cannot refuse it.
package clusterformat

import (
	"iter"
	"reflect"
	"slices"
	"strings"

	"holdfast/errkind"
)

// Field is a field of a message that can be used only from a cluster format on.
type Field struct {
	Format  uint32
	Message reflect.Type // the generated struct
	Name    string       // of the Go field; for a field of a nested message, the names with dots between them
	// What names the things that need the format, in the plural, for an error message.
	What string
	// Label is the label of a service that sets the field, or "".
	Label string
}

// Fields is a list of fields, with the newest formats first.
type Fields []Field

// NewerThan returns the fields that a format does not have.
func NewerThan(format uint32) Fields {
	if format >= Newest {
		return nil
	}
	return slices.DeleteFunc(all(), func(f Field) bool { return f.Format <= format })
}

// FirstSetIn returns the first field of the list that has a value anywhere in a message. No other field with a value needs a newer format.
func (fields Fields) FirstSetIn(message any) (Field, bool) {
	if len(fields) == 0 {
		return Field{}, false
	}
	first := len(fields)
	for m := range messagesIn(message) {
		isSet := func(f Field) bool { return f.Message == m.Type() && hasValue(m, f.Name) }
		if i := slices.IndexFunc(fields[:first], isSet); i >= 0 {
			first = i
		}
	}
	if first == len(fields) {
		return Field{}, false
	}
	return fields[first], true
}

// Refusal returns the error for things that need a newer format than the cluster uses.
func Refusal(what string, needed, used uint32) *errkind.Error {
	return errkind.New(errkind.Refused,
		"%s need cluster format %d, but the cluster uses format %d: some managers cannot read a newer format, or --hold-format is set",
		what, needed, used).
		WithHint("upgrade all managers (ctl cluster status shows which formats each can read), then run ctl cluster update --hold-format=false")
}

// Find returns the messages of one type that a message is or contains.
func Find[T any](message any) iter.Seq[*T] {
	return func(yield func(*T) bool) {
		for m := range messagesIn(message) {
			if m.Type() != reflect.TypeFor[T]() {
				continue
			}
			if found, ok := reflect.TypeAssert[*T](m.Addr()); ok && !yield(found) {
				return
			}
		}
	}
}

// hasValue reports whether a field would be encoded.
func hasValue(message reflect.Value, name string) bool {
	name, rest, isNested := strings.Cut(name, ".")
	switch field := message.FieldByName(name); {
	case isNested:
		return !field.IsZero() && hasValue(reflect.Indirect(field), rest)
	case field.Kind() == reflect.Slice:
		return field.Len() > 0
	default:
		return !field.IsZero()
	}
}

// messagesIn returns the struct that a pointer to a message refers to, and those of all messages in it. It leaves out the values of maps.
func messagesIn(message any) iter.Seq[reflect.Value] {
	return func(yield func(reflect.Value) bool) { walk(reflect.ValueOf(message), yield) }
}

func walk(v reflect.Value, yield func(reflect.Value) bool) (goOn bool) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface: // a oneof is an interface
		return walk(v.Elem(), yield)
	case reflect.Struct:
		if !yield(v) {
			return false
		}
		for i := range v.NumField() {
			if !walk(v.Field(i), yield) {
				return false
			}
		}
	case reflect.Slice:
		if kind := v.Type().Elem().Kind(); kind != reflect.Pointer && kind != reflect.Struct {
			return true
		}
		for i := range v.Len() {
			if !walk(v.Index(i), yield) {
				return false
			}
		}
	}
	return true
}
