package compat

import "google.golang.org/protobuf/reflect/protoreflect"

// This file finds the fields that Holdfast adds to SwarmKit's messages. Tests use it to play a client that does not know them.

// FirstOwnField is the lowest number of these fields.
const FirstOwnField = 1000

// FieldPath leads from a message to one of the fields below it.
type FieldPath []protoreflect.FieldDescriptor

// Last returns the field to which the path leads.
func (p FieldPath) Last() protoreflect.FieldDescriptor { return p[len(p)-1] }

// IsSet reports whether the field has a value in a message. For a path through a list, one element with a value is enough.
func (p FieldPath) IsSet(m protoreflect.Message) bool {
	if !m.Has(p[0]) || len(p) == 1 {
		return m.Has(p[0])
	}
	if !p[0].IsList() {
		return p[1:].IsSet(m.Get(p[0]).Message())
	}
	list := m.Get(p[0]).List()
	for i := range list.Len() {
		if p[1:].IsSet(list.Get(i).Message()) {
			return true
		}
	}
	return false
}

// AllFields returns the paths of all fields below a message, SwarmKit's included. It does not look into maps and well-known types.
func AllFields(d protoreflect.MessageDescriptor) (paths []FieldPath) {
	for i := range d.Fields().Len() {
		f := d.Fields().Get(i)
		if f.Message() != nil && !f.IsMap() && f.Message().ParentFile().Package() != "google.protobuf" {
			for _, rest := range AllFields(f.Message()) {
				paths = append(paths, append(FieldPath{f}, rest...))
			}
		}
		paths = append(paths, FieldPath{f})
	}
	return paths
}

// OwnFields returns the paths of Holdfast's fields below a message.
func OwnFields(d protoreflect.MessageDescriptor) (paths []FieldPath) {
	for _, p := range AllFields(d) {
		if p.Last().Number() >= FirstOwnField {
			paths = append(paths, p)
		}
	}
	return paths
}

// ForgetOwnFields removes Holdfast's fields from a message, as a client of SwarmKit's does when it decodes one.
func ForgetOwnFields(m protoreflect.Message) {
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case f.Number() >= FirstOwnField:
			m.Clear(f)
		case f.Message() == nil || f.IsMap():
		case f.IsList():
			for i := range v.List().Len() {
				ForgetOwnFields(v.List().Get(i).Message())
			}
		default:
			ForgetOwnFields(v.Message())
		}
		return true
	})
}
