package fielddiff

import (
	"maps"
	"reflect"
	"slices"
	"strconv"
	"unicode"

	"google.golang.org/protobuf/reflect/protoreflect"

	"holdfast/internal/wire/jsonvalue"
)

// document is a part of the JSON in a resource.
type document struct {
	tree   any
	exists bool // false if there is no value, which is not the same as null
}

func (d document) String() string {
	if !d.exists {
		return ""
	}
	return string(jsonvalue.Encode(d.tree))
}

// documentPath returns the path of a field that may hold JSON, or "" for other fields. Users know a payload as the resource's value.
func documentPath(fd protoreflect.FieldDescriptor) string {
	switch fd.FullName() {
	case "docker.swarmkit.v1.Resource.payload":
		return "value"
	case "docker.swarmkit.v1.Resource.status":
		return "status"
	}
	return ""
}

// documentIn returns the JSON in an Any, which may be absent. ok is false if the Any holds something else.
func documentIn(v protoreflect.Value) (_ document, ok bool) {
	if !v.IsValid() {
		return document{}, true
	}
	if url := fieldOf(v, "type_url").String(); url != jsonvalue.TypeURL && url != "" {
		return document{}, false
	}
	tree, err := jsonvalue.Decode(fieldOf(v, "value").Bytes())
	return document{tree, true}, err == nil
}

func fieldOf(message protoreflect.Value, name protoreflect.Name) protoreflect.Value {
	m := message.Message()
	return m.Get(m.Descriptor().Fields().ByName(name))
}

// documents compares a field by the JSON in it. It returns false, and adds nothing, if the field does not hold JSON on both sides.
func (w *walk) documents(depth int, fd protoreflect.FieldDescriptor, a, b protoreflect.Value) bool {
	path := documentPath(fd)
	if path == "" {
		return false
	}
	if changesType := a.IsValid() && b.IsValid() && !fieldOf(a, "type_url").Equal(fieldOf(b, "type_url")); changesType {
		return false
	}
	before, isJSON := documentIn(a)
	after, isJSONToo := documentIn(b)
	if isJSON && isJSONToo {
		w.document(path, depth, before, after)
	}
	return isJSON && isJSONToo
}

// document compares objects by key and arrays by position, and returns everything else as a single value.
func (w *walk) document(path string, depth int, a, b document) {
	if w.full || reflect.DeepEqual(a, b) {
		return
	}
	objectA, isObjectA := a.tree.(map[string]any)
	objectB, isObjectB := b.tree.(map[string]any)
	arrayA, isArrayA := a.tree.([]any)
	arrayB, isArrayB := b.tree.([]any)
	byKey := (isObjectA || !a.exists) && (isObjectB || !b.exists) && len(objectA)+len(objectB) > 0
	switch {
	case depth > 0 && byKey:
		keys := slices.AppendSeq(slices.Collect(maps.Keys(objectA)), maps.Keys(objectB))
		slices.Sort(keys)
		for _, key := range slices.Compact(keys) {
			w.document(path+keyInPath(key), depth-1, member(objectA, key), member(objectB, key))
		}
	case depth > 0 && isArrayA && isArrayB:
		w.arrays(path, depth, arrayA, arrayB)
	default:
		w.add(path, a.String(), b.String())
	}
}

func member(object map[string]any, key string) document {
	tree, exists := object[key]
	return document{tree, exists}
}

// arrays compares two arrays in the same way as lists whose elements have no names.
func (w *walk) arrays(path string, depth int, a, b []any) {
	start := 0
	for start < min(len(a), len(b)) && reflect.DeepEqual(a[start], b[start]) {
		start++
	}
	for start < min(len(a), len(b)) && reflect.DeepEqual(a[len(a)-1], b[len(b)-1]) {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	at := func(i int) string { return path + "[" + strconv.Itoa(i) + "]" }
	if len(a) == len(b) {
		for i := start; i < len(a); i++ {
			w.document(at(i), depth-1, document{a[i], true}, document{b[i], true})
		}
		return
	}
	for i := start; i < len(a); i++ {
		w.document(at(i), depth-1, document{a[i], true}, document{})
	}
	for i := start; i < len(b); i++ {
		w.document(at(i), depth-1, document{}, document{b[i], true})
	}
}

// keyInPath returns ".key" for a key that is a plain word, and ["key"] for any other.
func keyInPath(key string) string {
	isOther := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) && r != '_' && r != '-' }
	if key == "" || slices.ContainsFunc([]rune(key), isOther) {
		return "[" + strconv.Quote(key) + "]"
	}
	return "." + key
}
