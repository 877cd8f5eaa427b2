// Package clusterformat says which cluster formats this build runs, and which settings only the newest one has. Managers and clients use it
// to refuse a write that some managers could not read or would ignore:
//
//	if err := clusterformat.Check(format, request); err != nil {
//		return err
//	}
//
// The check in the managers is not enough. A leader of the last release does not know the field, and so cannot refuse it.
package clusterformat

import (
	"iter"
	"reflect"
	"slices"

	"holdfast/errkind"
)

// Field is a field of a message.
type Field struct {
	Message reflect.Type // the generated struct
	Name    string       // of the Go field
	What    string       // see NewField
}

// Fields is a list of fields.
type Fields []Field

// Check fails with errkind.Refused if a message has a setting that a format lacks.
func Check(format uint32, message any) error {
	if format >= Newest {
		return nil
	}
	if f, found := Settings().FirstSetIn(message); found {
		return Refusal(f.What, Newest, format)
	}
	return nil
}

// FirstSetIn returns a field of the list that has a value anywhere in a message.
func (fields Fields) FirstSetIn(message any) (Field, bool) {
	if len(fields) == 0 {
		return Field{}, false
	}
	for m := range messagesIn(message) {
		isSet := func(f Field) bool { return f.Message == m.Type() && hasValue(m.FieldByName(f.Name)) }
		if i := slices.IndexFunc(fields, isSet); i >= 0 {
			return fields[i], true
		}
	}
	return Field{}, false
}

// Refusal returns the error for things that need a newer format than the cluster uses.
func Refusal(what string, needed, used uint32) *errkind.Error {
	return errkind.New(errkind.Refused,
		"%s need cluster format %d, but the cluster uses format %d: some managers cannot read a newer format, or --hold-format is set",
		what, needed, used).WithHint("%s", Remedy)
}

// Remedy says how a cluster gets to the newest format.
const Remedy = "upgrade all managers (ctl member ls shows their versions), then run: ctl cluster update --hold-format=false"

// hasValue reports whether a field would be encoded.
func hasValue(field reflect.Value) bool {
	if field.Kind() == reflect.Slice {
		return field.Len() > 0
	}
	return !field.IsZero()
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
