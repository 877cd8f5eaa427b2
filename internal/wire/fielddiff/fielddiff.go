// Package fielddiff compares two messages of the same type field by field. For each field that
// differs it returns the path and the values before and after, as protobuf JSON.
//
//	d := fielddiff.New(files)
//	fields, err := d.Diff(before, after, before, after)
//	// fields[0] is {Path: "spec.task.container.image", Old: `"app:1"`, New: `"app:2"`}
//
// A path consists of JSON field names. "spec.annotations.labels[tier]" is an entry of a map,
// and "spec.endpoint.ports[80/tcp]" an element of a list. A key that would make the path
// ambiguous is quoted as in Go. The top-level fields meta, spec_version, previous_spec and
// previous_spec_version are ignored, because they follow from the history of the object.
//
// A value is empty if the message or the element does not exist on that side, or if a string,
// bytes or an optional field is not set. Numbers, booleans and enums always have a value, even 0
// and false. Timestamps, durations and wrappers such as Int64Value are single values. A message
// that exists on one side only is returned field by field, or as {} if it has no fields.
//
// Elements of a list are compared by what identifies them, such as the name of a variable or the
// target of a mount; identity.go has the table. Text that holds a name and a value is split: for
// the variable A=1, the path ends with env[A] and the value is "1". A variable without = has the
// value null. The order of such a list does not count. Only if nothing else differs, a field such
// as "spec.endpoint.ports.order" has the names in their old and their new order.
//
// Other lists are compared by position, as in "spec.task.container.args[0]": those whose order
// matters, and those in which an element has no name or two have the same. What the lists have in
// common at the start and at the end is left out. If the remaining parts have the same length,
// their elements are compared in pairs. Otherwise the old elements are returned as removed, then
// the new ones as added.
//
// The JSON in a resource's payload and status is compared by key, with paths such as "value.color"
// and "status.parts[2]". Its spacing and the order of its keys do not count.
//
// Fields are returned in the order of the .proto files, and the entries of a map in the order of their keys.
package fielddiff

import (
	"fmt"

	gogo "github.com/gogo/protobuf/proto"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"holdfast/internal/wire/descriptors"
)

// MaxFields is the maximum number of fields that Diff returns. If more differ, it returns whole
// messages instead of their fields, starting with the most deeply nested ones.
const MaxFields = 1000

// Field is a field with different values in the two messages.
type Field struct {
	Path     string
	Old, New string // as protobuf JSON; empty if there is no value
	// Secret is set if the field differs only in values that may not be shown. Old and New are then empty.
	Secret bool
}

// Message is an API message.
type Message interface {
	Marshal() ([]byte, error)
}

// Differ compares messages. It is immutable and safe for concurrent use.
type Differ struct {
	files *descriptors.Files
	names identities
}

// New returns a Differ for the messages that files describes.
func New(files *descriptors.Files) Differ { return Differ{files: files, names: newIdentities()} }

// Diff returns the fields that differ between two messages of the same type. shownBefore and
// shownAfter are the same messages without their secrets, and all returned values are taken
// from them. A field that differs only in before and after is returned as Secret.
func (d Differ) Diff(before, after, shownBefore, shownAfter Message) ([]Field, error) {
	whole, err := d.pair(before, after)
	if err != nil {
		return nil, err
	}
	shown := whole
	if shownBefore != before || shownAfter != after {
		if shown, err = d.pair(shownBefore, shownAfter); err != nil {
			return nil, err
		}
	}
	fields := d.compare(whole, shown, false)
	if len(fields) == 0 {
		fields = d.compare(whole, shown, true)
	}
	return fields, nil
}

// compare returns the fields that differ in whole, with the values of shown.
func (d Differ) compare(whole, shown pair, order bool) []Field {
	for depth := deepest; ; depth = min(depth, maxDepth) - 1 {
		fields, ok := whole.diff(&walk{names: d.names, order: order, max: MaxFields}, depth)
		switch {
		case !ok && depth > 1: // one level less has far fewer fields
			continue
		case shown == whole:
			return fields
		}
		public, _ := shown.diff(&walk{names: d.names, order: order, max: MaxFields}, depth)
		return hide(fields, public)
	}
}

// deepest is deeper than any API message. If there are too many fields, the depth is reduced from maxDepth on.
const (
	deepest  = 64
	maxDepth = 7
)

// place identifies a difference. The path alone is not enough: if the length of a list changed,
// one element may be removed and another one added at the same path.
type place struct {
	path     string
	old, new bool
}

func (f Field) place() place { return place{f.Path, f.Old != "", f.New != ""} }

// hide returns the fields that differ, with values only where they may be shown.
func hide(fields, public []Field) []Field {
	shown := make(map[place]Field, len(public))
	paths := make(map[string]bool, len(public))
	for _, f := range public {
		shown[f.place()] = f
		paths[f.Path] = true
	}
	var out []Field
	for _, f := range fields {
		if p, ok := shown[f.place()]; ok {
			out = append(out, p)
			delete(shown, f.place())
			continue
		}
		if !paths[f.Path] {
			out = append(out, Field{Path: f.Path, Secret: true})
			paths[f.Path] = true
		}
	}
	for _, f := range public { // these differ only after the secrets were removed
		if _, ok := shown[f.place()]; ok {
			out = append(out, f)
		}
	}
	return out
}

// pair is two messages of the same type.
type pair struct{ old, new protoreflect.Message }

func (d Differ) pair(before, after Message) (pair, error) {
	a, err := d.dynamic(before)
	if err != nil {
		return pair{}, err
	}
	b, err := d.dynamic(after)
	if err != nil {
		return pair{}, err
	}
	if a.Descriptor() != b.Descriptor() {
		return pair{}, fmt.Errorf("fielddiff: %T and %T are different types", before, after)
	}
	return pair{a, b}, nil
}

// dynamic returns a message as a dynamic message of the standard library.
func (d Differ) dynamic(m Message) (protoreflect.Message, error) {
	msg, ok := m.(gogo.Message)
	if !ok {
		return nil, fmt.Errorf("fielddiff: %T is not a message", m)
	}
	typ, err := d.files.FindMessageByName(protoreflect.FullName(gogo.MessageName(msg)))
	if err != nil {
		return nil, fmt.Errorf("fielddiff: %T: %w", m, err)
	}
	data, err := m.Marshal()
	if err != nil {
		return nil, fmt.Errorf("fielddiff: encode %T: %w", m, err)
	}
	dynamic := typ.New()
	if err := proto.Unmarshal(data, dynamic.Interface()); err != nil {
		return nil, fmt.Errorf("fielddiff: decode %T: %w", m, err)
	}
	return dynamic, nil
}

// diff compares the two messages. Below the given depth it returns whole values instead of
// single fields. If more than w.max differ, it stops and ok is false.
func (p pair) diff(w *walk, depth int) (fields []Field, ok bool) {
	own := p.old.Descriptor().Fields()
	for i := range own.Len() {
		switch fd := own.Get(i); fd.Name() {
		case "meta", "spec_version", "previous_spec", "previous_spec_version":
		default:
			w.field("", depth-1, fd, p.old, p.new)
		}
	}
	return w.fields, !w.full
}
