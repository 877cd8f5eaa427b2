package fielddiff

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// walk goes through two messages and collects their differences. An invalid protoreflect.Value
// means that there is no value.
type walk struct {
	names  identities
	order  bool // report the order of lists, too
	fields []Field
	max    int
	full   bool
}

// add adds a difference.
func (w *walk) add(path, before, after string) {
	if len(w.fields) == w.max {
		w.full = true
		return
	}
	w.fields = append(w.fields, Field{Path: path, Old: before, New: after})
}

// message compares all fields of a message. before or after may be nil, but not both. depth is
// the number of levels that may still be compared field by field.
func (w *walk) message(path string, depth int, before, after protoreflect.Message) {
	there := before
	if there == nil {
		there = after
	}
	fields := there.Descriptor().Fields()
	for i := range fields.Len() {
		w.field(path+".", depth-1, fields.Get(i), before, after)
	}
}

// field compares one field of two messages.
func (w *walk) field(prefix string, depth int, fd protoreflect.FieldDescriptor, before, after protoreflect.Message) {
	if w.full {
		return
	}
	path := prefix + fd.JSONName()
	both := before != nil && after != nil
	a, b := valueOf(before, fd, both), valueOf(after, fd, both)
	switch {
	case a.IsValid() && b.IsValid() && a.Equal(b), !a.IsValid() && !b.IsValid():
	case w.documents(depth, fd, a, b):
	case depth == 0:
		w.add(path, encodeField(fd, a), encodeField(fd, b))
	case fd.IsMap():
		w.entries(path, depth, fd, mapOf(a), mapOf(b))
	case fd.IsList():
		w.elements(path, depth, fd, listOf(a), listOf(b))
	default:
		w.value(path, depth, fd, a, b)
	}
}

// valueOf returns the value of a field, or an invalid one if it has none. both is true if the
// message exists on both sides; then a number that is not set is 0.
func valueOf(m protoreflect.Message, fd protoreflect.FieldDescriptor, both bool) protoreflect.Value {
	text := fd.Kind() == protoreflect.StringKind || fd.Kind() == protoreflect.BytesKind
	switch {
	case m == nil:
		return protoreflect.Value{}
	case m.Has(fd):
		return m.Get(fd)
	case !both, text, fd.HasPresence(), fd.IsList(), fd.IsMap():
		return protoreflect.Value{}
	}
	return m.Get(fd)
}

// value compares two different values: of a field, or of an element of a list or map.
func (w *walk) value(path string, depth int, fd protoreflect.FieldDescriptor, a, b protoreflect.Value) {
	if fd.Message() == nil || single(fd.Message()) || depth == 0 {
		w.add(path, encodeValue(fd, a), encodeValue(fd, b))
		return
	}
	var before, after protoreflect.Message
	if a.IsValid() {
		before = a.Message()
	}
	if b.IsValid() {
		after = b.Message()
	}
	count := len(w.fields)
	w.message(path, depth, before, after)
	if len(w.fields) == count && !w.full && (before == nil || after == nil) {
		w.add(path, encodeValue(fd, a), encodeValue(fd, b)) // a message without fields
	}
}

// single reports whether a message is returned as a single value.
func single(md protoreflect.MessageDescriptor) bool {
	switch md.FullName() {
	case "google.protobuf.Timestamp", "google.protobuf.Duration",
		"google.protobuf.DoubleValue", "google.protobuf.FloatValue",
		"google.protobuf.Int64Value", "google.protobuf.UInt64Value",
		"google.protobuf.Int32Value", "google.protobuf.UInt32Value",
		"google.protobuf.BoolValue", "google.protobuf.StringValue", "google.protobuf.BytesValue":
		return true
	}
	return false
}

func mapOf(v protoreflect.Value) protoreflect.Map {
	if !v.IsValid() {
		return nil
	}
	return v.Map()
}

// entries compares two maps.
func (w *walk) entries(path string, depth int, fd protoreflect.FieldDescriptor, before, after protoreflect.Map) {
	get := func(m protoreflect.Map, key protoreflect.MapKey) protoreflect.Value {
		if m == nil || !m.Has(key) {
			return protoreflect.Value{}
		}
		return m.Get(key)
	}
	for _, key := range sortedKeys(before, after) {
		if w.full {
			return
		}
		a, b := get(before, key), get(after, key)
		if a.IsValid() && b.IsValid() && a.Equal(b) {
			continue
		}
		w.value(path+inPath(key.String()), depth-1, fd.MapValue(), a, b)
	}
}

// sortedKeys returns the keys of all maps, sorted and without duplicates.
func sortedKeys(maps ...protoreflect.Map) []protoreflect.MapKey {
	var keys []protoreflect.MapKey
	for _, m := range maps {
		if m == nil {
			continue
		}
		m.Range(func(key protoreflect.MapKey, _ protoreflect.Value) bool {
			keys = append(keys, key)
			return true
		})
	}
	slices.SortFunc(keys, func(a, b protoreflect.MapKey) int {
		switch x := a.Interface().(type) {
		case int32, int64:
			return cmp.Compare(a.Int(), b.Int())
		case uint32, uint64:
			return cmp.Compare(a.Uint(), b.Uint())
		case string:
			return cmp.Compare(x, b.String())
		}
		return cmp.Compare(a.String(), b.String()) // false, true
	})
	return slices.CompactFunc(keys, func(a, b protoreflect.MapKey) bool { return a.Interface() == b.Interface() })
}

// inPath returns the text that stands in a path for an entry of a map or an element of a list.
func inPath(s string) string {
	if quoted := strconv.Quote(s); s == "" || strings.ContainsAny(s, "[]") || quoted[1:len(quoted)-1] != s {
		s = quoted
	}
	return "[" + s + "]"
}
