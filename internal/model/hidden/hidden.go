// Package hidden decides which values of an object may be passwords, and replaces them for readers who may not see them.
//
//	hidden.Replace(reply, "", func(stack string) bool { return stack == "shop" }) // in other stacks, A=1 becomes A=[holdfast:hidden]
//	err := hidden.Check(request)                                                  // fails if somebody writes that back
//
// Both functions go through a whole message, and find values by the type that holds them. So they cover every reply and request,
// including those that are added later. The function fieldsOf is the one list of these values. A test fails for each new text field of a
// spec, until it is either in that list or declared public.
//
// A value belongs to the stack of the object that it is in. A value outside of any stack is always replaced.
package hidden

import (
	"reflect"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
)

// Mark stands for a hidden value. An empty value would not do: it would look like the truth, and erase the value if it were written back.
const Mark = "[holdfast:hidden]"

// Replace replaces the values in a message, in place, except in the stacks for which shows is true. stack is the stack that the whole
// message is about, or "".
func Replace(message any, stack string, shows func(stack string) bool) {
	w := walker{shows: shows, visit: field.hide}
	w.walk(reflect.ValueOf(message), stack != "" && shows(stack))
}

// Check fails with errkind.Invalid if a request has the mark where Replace puts it.
func Check(request any) (err error) {
	w := walker{shows: func(string) bool { return false }}
	w.visit = func(f field) {
		if err == nil && f.isMarked() {
			err = errkind.New(errkind.Invalid, "the request has %s in the place of %s, and would overwrite the real value", Mark, f.what).
				WithHint("read the object again, with an admin's certificate or with one that has --allow env")
		}
	}
	w.walk(reflect.ValueOf(request), false)
	return err
}

// walker visits the fields of a message that are not shown.
type walker struct {
	shows func(stack string) bool
	visit func(field)
}

// walk goes through v. isShown says whether the object around v is shown.
func (w walker) walk(v reflect.Value, isShown bool) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface: // a oneof is an interface
		w.walk(v.Elem(), isShown)
	case reflect.Slice:
		for i := 0; holdsMessages(v) && i < v.Len(); i++ {
			w.walk(v.Index(i), isShown)
		}
	case reflect.Map:
		for entries := v.MapRange(); holdsMessages(v) && entries.Next(); {
			w.walk(entries.Value(), isShown)
		}
	case reflect.Struct:
		if v.CanAddr() && v.CanInterface() {
			w.walkMessage(v, isShown)
		}
	}
}

func holdsMessages(collection reflect.Value) bool {
	kind := collection.Type().Elem().Kind()
	return kind == reflect.Pointer || kind == reflect.Struct
}

func (w walker) walkMessage(v reflect.Value, isShown bool) {
	message := v.Addr().Interface()
	if stack, isKnown := stackOf(message); isKnown {
		isShown = stack != "" && w.shows(stack)
	}

	switch m := message.(type) {
	case *api.Network, *api.NetworkSpec: // the options of their drivers say such things as "encrypted", which clients act on
		return
	case *api.Service:
		// An admin has moved the service into this stack, and has perhaps removed a password for that reason.
		if isShown && m.PreviousSpec != nil && !w.shows(m.PreviousSpec.Annotations.Labels[kinds.StackLabel]) {
			w.walk(reflect.ValueOf(m.PreviousSpec), false)
			w.walk(reflect.ValueOf(m.RolledOut), false)
		}
	}

	if !isShown {
		for _, f := range fieldsOf(message) {
			w.visit(f)
		}
	}
	for i := range v.NumField() {
		w.walk(v.Field(i), isShown)
	}
}

// stackOf returns the stack that a message belongs to, which may be "". isKnown is false if only the message around it can tell.
func stackOf(message any) (stack string, isKnown bool) {
	switch m := message.(type) {
	case *api.Task:
		return m.ServiceAnnotations.Labels[kinds.StackLabel], true
	case *api.Service, *api.Secret, *api.Config, *api.Volume, *api.Release:
		o, _ := m.(kinds.Object)
		return o.Annotated().Labels[kinds.StackLabel], true
	case *holdfast.Version:
		return m.Object.GetService().GetSpec().Annotations.Labels[kinds.StackLabel], true
	case *holdfast.Stack:
		return m.Name, true
	}
	return "", false
}
