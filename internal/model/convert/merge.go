package convert

import (
	"reflect"
	"slices"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
)

// merge applies to a spec what a client has changed: the differences between base, which is that spec after the way through Docker's
// types, and sent. It works by reflection, so that a new field of the API is kept without a line here.
func merge[T any](spec, base, sent *T, v Version) {
	merger{v, additions()}.fields(reflect.ValueOf(spec).Elem(), reflect.ValueOf(base).Elem(), reflect.ValueOf(sent).Elem())
}

// merger's methods change dst, and report whether they did.
type merger struct {
	version   Version
	additions map[string]addition
}

func (m merger) value(dst, base, sent reflect.Value) bool {
	if reflect.DeepEqual(base.Interface(), sent.Interface()) {
		return false
	}
	switch dst.Kind() {
	case reflect.Struct:
		return m.fields(dst, base, sent)
	case reflect.Pointer:
		if without := absent(dst); without.IsValid() {
			return m.message(dst, base, sent, without)
		}
	case reflect.Interface: // a oneof
		if sent.IsNil() && m.version < m.additions[base.Elem().Elem().Type().Name()].since {
			return false
		}
		if reflect.TypeOf(dst.Interface()) == reflect.TypeOf(sent.Interface()) && !sent.IsNil() && !base.IsNil() {
			return m.fields(dst.Elem().Elem(), base.Elem().Elem(), sent.Elem().Elem())
		}
	case reflect.Map, reflect.Slice:
		if base.Len() == 0 && sent.Len() == 0 {
			return false
		}
		if dst.Kind() == reflect.Slice && dst.Type().Elem().Kind() == reflect.Pointer {
			return m.list(dst, base, sent)
		}
	}
	dst.Set(sent)
	return true
}

func (m merger) fields(dst, base, sent reflect.Value) (changed bool) {
	t := dst.Type()
	for i := range t.NumField() {
		if a := m.additions[t.Name()+"."+t.Field(i).Name]; m.version < a.since && (a.strict || sent.Field(i).IsZero()) {
			continue
		}
		changed = m.value(dst.Field(i), base.Field(i), sent.Field(i)) || changed
	}
	return changed
}

// message merges a part that may be nil, which means the same as without. A part that the client has removed stays as long as it holds
// something that the client does not know.
func (m merger) message(dst, base, sent, without reflect.Value) bool {
	content := func(p reflect.Value) reflect.Value {
		if p.IsNil() {
			return without.Elem()
		}
		return p.Elem()
	}
	next := reflect.New(dst.Type().Elem())
	next.Elem().Set(content(dst))
	if !m.fields(next.Elem(), content(base), content(sent)) {
		return false
	}
	// A driver with options but no name would be refused.
	_, driver := dst.Interface().(*api.Driver)
	if sent.IsNil() && (driver || !differ(next, without)) {
		next = sent
	}
	dst.Set(next)
	return true
}

// differ reports whether a message means something else than one that absent has returned.
func differ(message, plain reflect.Value) bool {
	return merger{}.fields(reflect.New(plain.Type().Elem()).Elem(), plain.Elem(), message.Elem())
}

// absent returns the message that means the same as a nil pointer of p's type. There is none for optional values, whose zero is a choice.
func absent(p reflect.Value) reflect.Value {
	switch p.Interface().(type) {
	case *types.Duration, *types.BoolValue, *types.Int64Value:
		return reflect.Value{}
	case *api.UpdateConfig:
		return reflect.ValueOf(&api.UpdateConfig{Parallelism: 1})
	case *api.RestartPolicy:
		return reflect.ValueOf(&api.RestartPolicy{Condition: api.RestartPolicy_ANY})
	}
	return reflect.New(p.Type().Elem())
}

// list merges each element that was sent with the stored one of the same identity. The elements of dst and base correspond by position.
func (m merger) list(dst, base, sent reflect.Value) bool {
	unused := map[any][]int{}
	for i := range base.Len() {
		id := identity(base.Index(i).Interface())
		unused[id] = append(unused[id], i)
	}
	next, changed := reflect.Zero(dst.Type()), base.Len() != sent.Len()
	var order []int
	for _, element := range sent.Seq2() {
		id := identity(element.Interface())
		if len(unused[id]) == 0 {
			next, changed = reflect.Append(next, element), true
			continue
		}
		i := unused[id][0]
		unused[id], order = unused[id][1:], append(order, i)
		changed = m.value(dst.Index(i), base.Index(i), element) || changed
		next = reflect.Append(next, dst.Index(i))
	}
	if !changed && (slices.IsSorted(order) || unordered(dst.Interface())) {
		return false
	}
	dst.Set(next)
	return true
}

// identity returns what an element of a list is recognized by after a change.
func identity(element any) any {
	switch e := element.(type) {
	case *api.Mount:
		return [2]any{e.Target, e.Type} // the options of one type are refused for another
	case *api.PortConfig:
		return [2]any{e.TargetPort, e.Protocol}
	case *api.NetworkAttachmentConfig:
		return e.Target
	case *api.SecretReference:
		return [2]any{e.SecretID, e.GetFile().GetName()}
	case *api.ConfigReference:
		return [2]any{e.ConfigID, e.GetFile().GetName()}
	case *api.ContainerSpec_Ulimit:
		return e.Name
	case *api.ExternalCA:
		return e.URL
	case interface{ String() string }:
		return e.String()
	}
	return element
}

// unordered reports whether the order of a list means nothing. The docker CLI sorts such lists, which must not restart tasks.
func unordered(list any) bool {
	switch list.(type) {
	case []*api.Mount, []*api.ContainerSpec_Ulimit, []*api.SecretReference, []*api.ConfigReference, []*api.PortConfig:
		return true
	}
	return false
}
