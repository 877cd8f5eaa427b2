// Package kinds describes each kind of object in the store: its name, the indexed fields to find it by,
// how ctl shows it, and which changes are valid. Each kind has one file here. The store, the
// services, selectors and ctl all use these descriptions, so a new kind needs no code anywhere
// else: CONTRIBUTING.md says how to add one.
//
//	for _, k := range kinds.All() {
//		fmt.Println(k.Noun, k.Name(k.New()))
//	}
package kinds

import (
	"cmp"
	"fmt"
	"iter"
	"reflect"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/cli/holds"
)

// Object is an object of any kind.
type Object = api.StoreObject

// Typed is the generated type of a kind.
type Typed[T any] interface {
	comparable
	Object
	Copy() T
}

// Description is the description of a kind in its file. All fields are optional.
type Description[T Typed[T]] struct {
	// Since is the format of the cluster that introduced the kind, or 0 for the first one.
	// Managers that do not know this format cannot read the kind.
	Since uint32
	// UniqueNames requires that names are unique, ignoring case.
	UniqueNames bool
	// RandomIDs says that IDs must differ in their first characters. Those of other kinds begin with the time, which is faster to store.
	RandomIDs bool
	// Single says that there is only one object of this kind, so commands do not need its name.
	Single bool
	// ReadOnly says that only managers write objects of this kind, not clients.
	ReadOnly bool
	// Passing says that objects of this kind come and go with others, so that no earlier versions of their specs are kept.
	Passing bool
	// Name returns the name of an object. The default is the name in its annotations.
	Name func(T) string
	// Labels returns the labels of an object. The default is the labels in its annotations.
	Labels func(T) map[string]string
	// Fields are the fields that selectors can use, in addition to ID, name and labels.
	Fields []Field[T]
	// State returns the current state of an object in one word.
	State func(T) string
	// NameTitle is the title of the column for names. The default is NAME.
	NameTitle string
	// Columns are the columns in ctl's lists, in addition to ID and name. Those of services are in ctl's package servicelist.
	Columns []Column[T]
	// Redact returns a copy of an object without the data that clients may not see.
	Redact func(T) T
	// MayHide reports whether an encoded object may have something that Redact removes. It saves decoding those that have not. By default,
	// all may.
	MayHide func(encoded []byte) bool
	// Keys returns a copy of an object with little more than its ID, meta and name. It is
	// needed if the name is not in the annotations.
	Keys func(T) T
	// Check returns an error if a change is not valid. old is nil when an object is created,
	// and now is nil when it is removed. IDs, names, labels and text have been checked before.
	Check func(v View, old, now T) error
}

// Field is a field that objects can be found by. Selectors write it with a dot: ".node".
type Field[T any] struct {
	Name   string
	Values func(T) []string
	// Scan says that the field has no index, because most objects have the same value or because it is rarely used.
	Scan bool
	// Unique says that no two objects can have the same value, whatever kinds with a field of this name they are.
	Unique bool
	// Number is the number of the string field in the object's message that holds the only value, or 0. With it, the store finds the value
	// without decoding the object.
	Number protowire.Number
}

// Column is a column in a list.
type Column[T any] struct {
	Title string
	Holds holds.Content
	Value func(T) string
}

// View is the state of the store that a change is checked against.
type View interface {
	// Lookup returns the object with an ID, or nil.
	Lookup(kind holdfast.Kind, id string) Object
	// Having returns the objects whose field has the given value. Names must be in lower case.
	Having(kind holdfast.Kind, field, value string) iter.Seq[Object]
}

// Fields of every kind.
const (
	FieldID   = "id"
	FieldName = "name"
)

// Kind is a description that does not depend on the Go type of the objects. Its functions panic
// if they get an object of another kind.
type Kind struct {
	Number holdfast.Kind
	Noun   string // such as "service"

	Since       uint32
	UniqueNames bool
	RandomIDs   bool
	Single      bool
	ReadOnly    bool
	Passing     bool
	Annotations string          // path of the annotations in an object: "spec.annotations"
	Fields      []Field[Object] // ID and name, then those of the description
	Columns     []Column[Object]

	New    func() Object
	Copy   func(Object) Object
	Name   func(Object) string
	Labels func(Object) map[string]string
	State  func(Object) string       // nil if the kind has no state
	Redact func(Object) Object       // returns an object without what clients may not see
	Public func(encoded []byte) bool // reports whether an encoded object certainly has nothing that Redact removes
	Keys   func(Object) Object
	Check  func(v View, old, now Object) error
}

// describe returns the Kind for a description.
func describe[T Typed[T]](number holdfast.Kind, noun string, d Description[T]) *Kind {
	blank, _ := reflect.New(reflect.TypeFor[T]().Elem()).Interface().(T)
	k := &Kind{
		Number: number, Noun: noun, Since: d.Since, UniqueNames: d.UniqueNames, Single: d.Single, ReadOnly: d.ReadOnly, Passing: d.Passing, Annotations: "annotations",
		RandomIDs: d.RandomIDs,

		New:    func() Object { return blank.Copy() },
		Copy:   func(o Object) Object { return cast[T](o).Copy() },
		Name:   func(o Object) string { return o.Annotated().Name },
		Labels: func(o Object) map[string]string { return o.Annotated().Labels },
		Redact: func(o Object) Object { return o }, Public: func([]byte) bool { return d.Redact == nil },
		Check: func(View, Object, Object) error { return nil },
	}
	k.Keys = k.keys
	if _, ok := reflect.TypeFor[T]().Elem().FieldByName("Spec"); ok {
		k.Annotations = "spec.annotations"
	}
	if d.Name != nil {
		k.Name = untyped(d.Name)
	}
	if d.Labels != nil {
		k.Labels = untyped(d.Labels)
	}
	if d.State != nil {
		k.State = untyped(d.State)
	}
	if d.Redact != nil {
		k.Redact = func(o Object) Object { return d.Redact(cast[T](o)) }
	}
	if d.MayHide != nil {
		k.Public = func(encoded []byte) bool { return !d.MayHide(encoded) }
	}
	if d.Keys != nil {
		k.Keys = func(o Object) Object { return d.Keys(cast[T](o)) }
	}
	if d.Check != nil {
		k.Check = func(v View, old, now Object) error { return d.Check(v, cast[T](old), cast[T](now)) }
	}
	k.Fields = []Field[Object]{
		{Name: FieldID, Values: func(o Object) []string { return []string{o.GetID()} }},
		{Name: FieldName, Values: func(o Object) []string { return one(strings.ToLower(k.Name(o))) }},
	}
	for _, f := range d.Fields {
		k.Fields = append(k.Fields, Field[Object]{Name: f.Name, Values: untyped(f.Values), Scan: f.Scan, Unique: f.Unique, Number: f.Number})
	}
	k.Columns = []Column[Object]{{"ID", holds.ID, Object.GetID}, {cmp.Or(d.NameTitle, "NAME"), holds.Name | holds.Essential, k.Name}}
	for _, c := range d.Columns {
		k.Columns = append(k.Columns, Column[Object]{Title: c.Title, Holds: c.Holds, Value: untyped(c.Value)})
	}
	return k
}

// Field returns the field with a name, or nil.
func (k *Kind) Field(name string) *Field[Object] {
	for i := range k.Fields {
		if k.Fields[i].Name == name {
			return &k.Fields[i]
		}
	}
	return nil
}

// Of returns the kind with a number, or nil.
func Of(all []*Kind, number holdfast.Kind) *Kind {
	for _, k := range all {
		if k.Number == number {
			return k
		}
	}
	return nil
}

// cast returns an object as its own Go type. For nil it returns the zero value.
func cast[T Typed[T]](o Object) T {
	if o == nil {
		var none T
		return none
	}
	typed, ok := o.(T)
	if !ok {
		panic(fmt.Sprintf("kinds: %T is not %T", o, typed))
	}
	return typed
}

func untyped[T Typed[T], V any](f func(T) V) func(Object) V {
	return func(o Object) V { return f(cast[T](o)) }
}

// keys returns a new object with the ID, the meta and the name of o.
func (k *Kind) keys(o Object) Object {
	short := k.New()
	short.SetID(o.GetID())
	short.SetMeta(o.GetMeta())
	short.Annotated().Name = o.Annotated().Name
	return short
}

// Same reports whether two objects are equal, ignoring their meta.
func (k *Kind) Same(a, b Object) bool {
	c := k.Copy(a)
	c.SetMeta(b.GetMeta())
	return c.Equal(b)
}
