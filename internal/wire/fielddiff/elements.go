package fielddiff

import (
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
)

func listOf(v protoreflect.Value) []protoreflect.Value {
	if !v.IsValid() {
		return nil
	}
	list := v.List()
	values := make([]protoreflect.Value, list.Len())
	for i := range values {
		values[i] = list.Get(i)
	}
	return values
}

// elements compares two lists.
func (w *walk) elements(path string, depth int, fd protoreflect.FieldDescriptor, before, after []protoreflect.Value) {
	old, ok := w.names.of(fd, before)
	now, also := w.names.of(fd, after)
	if ok && also {
		w.named(path, depth, fd, old, now)
	} else {
		w.positions(path, depth, fd, before, after)
	}
}

// named compares two lists by the names of their elements: first the old elements, then the new ones.
func (w *walk) named(path string, depth int, fd protoreflect.FieldDescriptor, before, after []element) {
	old, now := byName(before), byName(after)
	for _, a := range before {
		if b, ok := now[a.name]; !ok || !a.whole.Equal(b.whole) {
			w.element(path+inPath(a.name), depth, fd, a, b)
		}
	}
	for _, b := range after {
		if _, ok := old[b.name]; !ok {
			w.element(path+inPath(b.name), depth, fd, element{}, b)
		}
	}
	moved := func(a, b element) bool { return a.name == b.name }
	if w.order && !slices.EqualFunc(before, after, moved) {
		w.add(path+".order", namesOf(before), namesOf(after))
	}
}

func byName(list []element) map[string]element {
	all := make(map[string]element, len(list))
	for _, e := range list {
		all[e.name] = e
	}
	return all
}

// namesOf returns the names of elements as a JSON list.
func namesOf(list []element) string {
	names := make([]string, len(list))
	for i, e := range list {
		names[i] = encodeText(e.name)
	}
	return "[" + strings.Join(names, ",") + "]"
}

// element compares two different elements with the same name. One of them may be missing.
func (w *walk) element(path string, depth int, fd protoreflect.FieldDescriptor, a, b element) {
	switch {
	case w.full:
	case fd.Message() == nil:
		w.add(path, a.value, b.value)
	default:
		w.value(path, depth-1, fd, a.whole, b.whole)
	}
}

// positions compares two lists by the positions of their elements.
func (w *walk) positions(path string, depth int, fd protoreflect.FieldDescriptor, before, after []protoreflect.Value) {
	first := 0
	for len(before) > 0 && len(after) > 0 && before[0].Equal(after[0]) {
		before, after = before[1:], after[1:]
		first++
	}
	for len(before) > 0 && len(after) > 0 && before[len(before)-1].Equal(after[len(after)-1]) {
		before, after = before[:len(before)-1], after[:len(after)-1]
	}
	element := func(i int, a, b protoreflect.Value) {
		if !w.full {
			w.value(path+"["+strconv.Itoa(first+i)+"]", depth-1, fd, a, b)
		}
	}
	if len(before) == len(after) {
		for i := range before {
			if !before[i].Equal(after[i]) {
				element(i, before[i], after[i])
			}
		}
		return
	}
	for i := range before {
		element(i, before[i], protoreflect.Value{})
	}
	for i := range after {
		element(i, protoreflect.Value{}, after[i])
	}
}

// Path returns the path of a field of m as Diff writes it. The given path consists of JSON names and has positions in
// lists, such as "spec.task.container.secrets[0].data". The end of it need not exist in m.
func (d Differ) Path(m Message, path string) (string, error) {
	at, err := d.dynamic(m)
	if err != nil {
		return "", err
	}
	steps := strings.Split(path, ".")
	for i, step := range steps {
		name, position, inList := strings.Cut(strings.TrimSuffix(step, "]"), "[")
		fd := at.Descriptor().Fields().ByJSONName(name)
		if fd == nil || fd.Message() == nil || fd.IsMap() || fd.IsList() != inList {
			break
		}
		if !inList {
			at = at.Get(fd).Message()
			continue
		}
		list := listOf(at.Get(fd))
		n, err := strconv.Atoi(position)
		if err != nil || n < 0 || n >= len(list) {
			break
		}
		if all, ok := d.names.of(fd, list); ok {
			steps[i] = name + inPath(all[n].name)
		}
		at = list[n].Message()
	}
	return strings.Join(steps, "."), nil
}
