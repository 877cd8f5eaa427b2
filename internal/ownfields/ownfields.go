// Package ownfields finds the fields that Holdfast adds to SwarmKit's messages. Tests use it to play a client that does not know them.
package ownfields

import "google.golang.org/protobuf/reflect/protoreflect"

// First is the lowest number of these fields.
const First = 1000

// Path leads from a message to one of the fields below it.
type Path []protoreflect.FieldDescriptor

// Last returns the field to which the path leads.
func (p Path) Last() protoreflect.FieldDescriptor { return p[len(p)-1] }

// IsSet reports whether the field has a value in a message. For a path through a list, one element with a value is enough.
func (p Path) IsSet(m protoreflect.Message) bool {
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

// All returns the paths of all fields below a message, SwarmKit's included. It does not look into maps and well-known types.
func All(d protoreflect.MessageDescriptor) (paths []Path) {
	for i := range d.Fields().Len() {
		f := d.Fields().Get(i)
		if f.Message() != nil && !f.IsMap() && f.Message().ParentFile().Package() != "google.protobuf" {
			for _, rest := range All(f.Message()) {
				paths = append(paths, append(Path{f}, rest...))
			}
		}
		paths = append(paths, Path{f})
	}
	return paths
}

// Own returns the paths of Holdfast's fields below a message.
func Own(d protoreflect.MessageDescriptor) (paths []Path) {
	for _, p := range All(d) {
		if p.Last().Number() >= First {
			paths = append(paths, p)
		}
	}
	return paths
}

// Forget removes Holdfast's fields from a message, as a client of SwarmKit's does when it decodes one.
func Forget(m protoreflect.Message) {
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case f.Number() >= First:
			m.Clear(f)
		case f.Message() == nil || f.IsMap():
		case f.IsList():
			for i := range v.List().Len() {
				Forget(v.List().Get(i).Message())
			}
		default:
			Forget(v.Message())
		}
		return true
	})
}
