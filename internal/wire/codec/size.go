package codec

import (
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"

	"holdfast/internal/wire/protofield"

	"google.golang.org/protobuf/encoding/protowire"
)

// maxDepth is how deeply messages may be nested. API messages are not recursive and stay far below it.
const maxDepth = 100

// TextError reports a string that is not valid UTF-8. Most clients could not read a message that contains it.
type TextError struct {
	Field string // as in the .proto files: "spec.annotations.name"
}

func (e *TextError) Error() string { return e.Field + ": is not valid UTF-8" }

// ErrTooLarge reports that a decoded message would take more memory than it may.
var ErrTooLarge = errors.New("the decoded message is too large")

// Sizes computes how much memory an encoded message will take once decoded. The two can differ a
// lot: an empty list element is two bytes on the wire, but a whole struct in memory. Sizes caches
// what it learns about Go types. It is safe for concurrent use, and the zero value is ready for use.
type Sizes struct {
	// Text makes Of refuse strings that are not UTF-8, with a TextError.
	Text bool

	shapes sync.Map // *shape by reflect.Type
}

// Of returns the size of data when it is decoded into v, a pointer to a generated struct. It
// counts structs, list elements, map entries, strings and bytes, but not the overhead of Go's
// allocator. Above limit it stops and returns ErrTooLarge. It also rejects malformed data, which
// generated code might read differently: for example, a map key that is longer than its entry.
func (s *Sizes) Of(data []byte, v any, limit int) (int, error) {
	t := reflect.TypeOf(v)
	if t == nil || t.Kind() != reflect.Pointer || t.Elem().Kind() != reflect.Struct {
		return 0, fmt.Errorf("codec: %T is not a message", v)
	}
	sum := sum{limit: limit, text: s.Text}
	err := sum.message(s.shapeOf(t.Elem()), data, 0)
	return sum.size, err
}

func (s *Sizes) shapeOf(t reflect.Type) *shape {
	if known, ok := s.shapes.Load(t); ok {
		return known.(*shape) //nolint:errcheck,forcetypeassert // nothing else is stored
	}
	built := shapes{}.of(t) // two goroutines may build the same shape; either is correct
	s.shapes.Store(t, built)
	return built
}

// sum adds up the size of one message.
type sum struct {
	size, limit int
	text        bool
}

func (s *sum) add(n int) error {
	s.size += n
	if s.size > s.limit {
		return ErrTooLarge
	}
	return nil
}

func (s *sum) message(m *shape, data []byte, depth int) error {
	if depth > maxDepth {
		return fmt.Errorf("codec: messages are nested more than %d deep", maxDepth)
	}
	for len(data) > 0 {
		number, wire, content, size := protofield.First(data)
		if size < 0 {
			return protowire.ParseError(size)
		}
		data = data[size:]
		switch f := m.field(number); {
		case f == nil: // unknown fields are kept as bytes
			if err := s.add(size); err != nil {
				return err
			}
		case wire == protowire.VarintType && f.wire == wire:
			if err := s.add(f.size); err != nil {
				return err
			}
		default:
			if err := s.field(f, wire, content, depth); err != nil {
				return f.named(err)
			}
		}
	}
	return nil
}

// named adds the name of a field to an error in its content.
func (f *field) named(err error) error {
	text, ok := errors.AsType[*TextError](err)
	if !ok {
		return fmt.Errorf("%s: %w", f.name, err)
	}
	if f.entries {
		text.Field = "" // the field is the map itself, not the key or the value in it
	}
	text.Field = strings.TrimSuffix(f.name+"."+text.Field, ".")
	return text
}

// field adds one occurrence of a field. content is the content of a string, bytes, message or packed list.
func (s *sum) field(f *field, wire protowire.Type, content []byte, depth int) error {
	if f.list && wire == protowire.BytesType && f.wire != wire {
		n, err := count(content, f.wire)
		if err != nil {
			return err
		}
		return s.add(f.size * n)
	}
	if wire != f.wire {
		return fmt.Errorf("codec: wire type is %d, not %d", wire, f.wire)
	}
	if f.text && s.text && !utf8.Valid(content) {
		return &TextError{}
	}
	if f.message == nil {
		return s.add(f.size + len(content))
	}
	if err := s.add(f.size); err != nil {
		return err
	}
	return s.message(f.message, content, depth+1)
}

// count returns the number of elements in a packed list of numbers. It rejects a number that is cut
// off at the end: generated code would read the rest of it from the data that follows the list.
func count(packed []byte, wire protowire.Type) (int, error) {
	n, cut := 0, false
	switch wire {
	case protowire.Fixed32Type:
		n, cut = len(packed)/4, len(packed)%4 != 0
	case protowire.Fixed64Type:
		n, cut = len(packed)/8, len(packed)%8 != 0
	default:
		for _, b := range packed {
			cut = b >= 0x80
			if !cut { // the last byte of a number
				n++
			}
		}
	}
	if cut {
		return 0, errors.New("codec: a number is cut off at the end of a list")
	}
	return n, nil
}

// shape describes how much memory the fields of a message type take.
type shape struct {
	low    [64]*field // by field number; a map would take most of the time
	others map[protowire.Number]*field
}

func newShape() *shape { return &shape{others: map[protowire.Number]*field{}} }

func (m *shape) field(n protowire.Number) *field {
	if int(n) < len(m.low) {
		return m.low[n]
	}
	return m.others[n]
}

func (m *shape) set(n protowire.Number, f *field) {
	if int(n) < len(m.low) {
		m.low[n] = f
	} else {
		m.others[n] = f
	}
}

type field struct {
	name    string
	wire    protowire.Type
	list    bool
	entries bool // the field is a map
	text    bool
	size    int    // of one occurrence, without its content
	message *shape // shape of the content; nil for numbers, strings and bytes
}

// shapes holds the shapes that are being built, so that a recursive type finds its own shape.
type shapes map[reflect.Type]*shape

func (s shapes) of(t reflect.Type) *shape {
	if known, ok := s[t]; ok {
		return known
	}
	m := newShape()
	s[t] = m
	for i := range t.NumField() {
		s.add(m, t.Field(i), 0)
	}
	if choices, ok := reflect.New(t).Interface().(interface{ XXX_OneofWrappers() []any }); ok {
		for _, w := range choices.XXX_OneofWrappers() {
			wrapper := reflect.TypeOf(w).Elem()
			s.add(m, wrapper.Field(0), int(wrapper.Size()))
		}
	}
	return m
}

// add adds a struct field to a shape if it has a protobuf tag. size is the size of the wrapper
// struct of a oneof, else 0.
func (s shapes) add(m *shape, sf reflect.StructField, size int) {
	number, f, ok := parseTag(sf.Tag.Get("protobuf"))
	if !ok {
		return
	}
	t := sf.Type
	f.size = size
	switch {
	case t.Kind() == reflect.Map:
		f.entries = true
		f.size += int(t.Key().Size() + t.Elem().Size())
		f.message = newShape()
		for _, part := range []struct {
			tag string
			t   reflect.Type
		}{{"protobuf_key", t.Key()}, {"protobuf_val", t.Elem()}} {
			n, inner, _ := parseTag(sf.Tag.Get(part.tag))
			s.content(inner, part.t)
			f.message.set(n, inner)
		}
	case f.list:
		f.size += int(t.Elem().Size())
		s.content(f, t.Elem())
	default:
		s.content(f, t)
	}
	m.set(number, f)
}

// content sets what f needs for values of type t.
func (s shapes) content(f *field, t reflect.Type) {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
		f.size += int(t.Size())
	}
	if t.Kind() == reflect.Struct {
		f.message = s.of(t)
	}
	f.text = t.Kind() == reflect.String
}

// parseTag parses the protobuf tag of a generated field, such as "bytes,3,rep,name=labels".
func parseTag(tag string) (number protowire.Number, f *field, ok bool) {
	parts := strings.Split(tag, ",")
	if len(parts) < 3 {
		return 0, nil, false
	}
	n, err := strconv.ParseInt(parts[1], 10, 32)
	wire := protowire.VarintType
	switch parts[0] {
	case "bytes":
		wire = protowire.BytesType
	case "fixed32":
		wire = protowire.Fixed32Type
	case "fixed64":
		wire = protowire.Fixed64Type
	}
	f = &field{wire: wire, list: parts[2] == "rep"}
	for _, part := range parts {
		if name, ok := strings.CutPrefix(part, "name="); ok {
			f.name = name
		}
	}
	return protowire.Number(n), f, err == nil
}
