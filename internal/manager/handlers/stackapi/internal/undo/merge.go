package undo

import (
	"reflect"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
)

// merge returns the spec now, in which the fields that differ between before and after have their values from before. It follows the
// structure of the messages, so that a new field needs no code here. The result shares parts with the arguments.
func merge[S any](before, after, now *S) *S {
	merged := new(S)
	v := versions{reflect.ValueOf(before).Elem(), reflect.ValueOf(after).Elem(), reflect.ValueOf(now).Elem()}
	reflect.ValueOf(merged).Elem().Set(v.merge(""))
	return merged
}

// versions is one field before a release, after it, and now.
type versions struct{ before, after, now reflect.Value }

// each returns the same part of each version.
func (v versions) each(part func(reflect.Value) reflect.Value) versions {
	return versions{part(v.before), part(v.after), part(v.now)}
}

// merge returns the value that a field with a name gets.
func (v versions) merge(name string) reflect.Value {
	switch {
	case same(name, v.before, v.after):
		return v.now
	case same(name, v.after, v.now):
		return v.before
	}
	// Both the release and somebody else have changed the field. They may have changed different parts of it.
	switch v.before.Kind() {
	case reflect.Struct:
		return v.mergeStruct()
	case reflect.Pointer:
		return v.mergeSection()
	case reflect.Interface:
		return v.mergeOneof()
	case reflect.Map:
		return v.mergeMap()
	case reflect.Slice:
		return v.mergeList(name)
	default:
		return v.before
	}
}

func (v versions) mergeStruct() reflect.Value {
	merged := reflect.New(v.before.Type()).Elem()
	for i := range merged.NumField() {
		field := v.each(func(s reflect.Value) reflect.Value { return s.Field(i) })
		merged.Field(i).Set(field.merge(merged.Type().Field(i).Name))
	}
	return merged
}

// mergeSection merges a message that may be missing.
func (v versions) mergeSection() reflect.Value {
	if v.isOneValue() {
		return v.before
	}
	missing := missingSection(v.before.Type())
	merged := reflect.New(missing.Type())
	merged.Elem().Set(v.each(func(p reflect.Value) reflect.Value {
		if p.IsNil() {
			return missing
		}
		return p.Elem()
	}).mergeStruct())
	if v.before.IsNil() && same("", merged.Elem(), missing) {
		return v.before
	}
	return merged
}

// isOneValue reports whether the fields of a message make sense only together.
func (v versions) isOneValue() bool {
	switch before := v.before.Interface().(type) {
	case *types.Duration, *types.BoolValue, *types.Int64Value:
		return true
	case *api.Driver: // one driver does not know the options of another
		after, _ := v.after.Interface().(*api.Driver)
		return before.GetName() != after.GetName()
	case *api.Schedule: // its other fields are not valid without the times
		return v.before.IsNil() || v.after.IsNil()
	}
	return false
}

// missingSection returns the message that means the same as a nil pointer of a type.
func missingSection(pointer reflect.Type) reflect.Value {
	switch pointer {
	case reflect.TypeFor[*api.RestartPolicy]():
		return reflect.ValueOf(api.RestartPolicy{Condition: api.RestartPolicy_ANY})
	case reflect.TypeFor[*api.UpdateConfig]():
		return reflect.ValueOf(api.UpdateConfig{Parallelism: 1})
	}
	return reflect.Zero(pointer.Elem())
}

func (v versions) mergeOneof() reflect.Value {
	cases := v.each(reflect.Value.Elem)
	for _, other := range []reflect.Value{cases.after, cases.now} {
		if !cases.before.IsValid() || !other.IsValid() || other.Type() != cases.before.Type() {
			return v.before
		}
	}
	return cases.mergeSection()
}

// mergeMap treats each label or option as a field. The maps of specs have only texts.
func (v versions) mergeMap() reflect.Value {
	before, _ := v.before.Interface().(map[string]string)
	after, _ := v.after.Interface().(map[string]string)
	now, _ := v.now.Interface().(map[string]string)
	merged := cloneMap(now)
	for key := range after {
		if _, existed := before[key]; !existed {
			delete(merged, key)
		}
	}
	for key, value := range before {
		if deployed, exists := after[key]; !exists || deployed != value {
			merged[key] = value
		}
	}
	return reflect.ValueOf(merged)
}
