package kinds_test

import (
	"slices"
	"testing"

	"github.com/gogo/protobuf/proto"
	"google.golang.org/protobuf/encoding/protowire"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/kinds"
)

// A kind has the same number in Kind and in Object.
func TestNumbers(t *testing.T) {
	all := kinds.All()
	if len(all) != len(holdfast.Kind_name)-1 { // not counting KIND_UNSPECIFIED
		t.Errorf("%d descriptions for the %d values of Kind", len(all), len(holdfast.Kind_name))
	}
	for _, k := range all {
		var object holdfast.Object
		if !object.SetValue(k.New()) {
			t.Errorf("a %s has no field in Object", k.Noun)
		}
		if n := int32(k.Number); object.ValueField() != n {
			t.Errorf("%s is %d, and has field %d in Object", k.Noun, n, object.ValueField())
		}
	}
}

// Who gets an object that was sent in its encoded form cannot see a difference.
func TestEncoded(t *testing.T) {
	for _, k := range kinds.All() {
		o := k.New()
		o.SetID("an-id")
		var want, got holdfast.Object
		want.SetValue(o)
		m, ok := o.(interface{ Marshal() ([]byte, error) })
		if !ok {
			t.Fatalf("%T cannot be encoded", o)
		}
		data, err := m.Marshal()
		if err != nil {
			t.Fatal(err)
		}
		sent, err := (&holdfast.Object{Target: &holdfast.Encoded{Kind: k.Number, Data: data}}).Marshal()
		if err != nil {
			t.Fatal(err)
		}
		if err := got.Unmarshal(sent); err != nil || !got.Equal(&want) {
			t.Errorf("a %s was received as %v, %v", k.Noun, got, err)
		}
	}
}

// The number of a field leads to the value that its function returns.
func TestFieldNumbers(t *testing.T) {
	numbered := 0
	for _, k := range kinds.All() {
		for _, f := range k.Fields {
			if f.Number == 0 {
				continue
			}
			numbered++
			o := k.New()
			data := protowire.AppendString(protowire.AppendTag(nil, f.Number, protowire.BytesType), "Value")
			if err := o.(proto.Unmarshaler).Unmarshal(data); err != nil || !slices.Equal(f.Values(o), []string{"Value"}) {
				t.Errorf("%s of a %s is not field %d: got %q, %v", f.Name, k.Noun, f.Number, f.Values(o), err)
			}
		}
	}
	if numbered == 0 {
		t.Error("no field has a number")
	}
}

// The functions of a description must accept an empty object.
func TestEmptyObjects(t *testing.T) {
	for _, k := range kinds.All() {
		o := k.New()
		var names []string
		for _, f := range k.Fields {
			names = append(names, f.Name)
			if slices.Contains(f.Values(o), "") && f.Name != kinds.FieldID {
				t.Errorf("%s: the field %s has an empty value", k.Noun, f.Name)
			}
		}
		slices.Sort(names)
		if len(slices.Compact(names)) != len(k.Fields) {
			t.Errorf("%s: two fields have one name: %v", k.Noun, names)
		}
		for _, c := range k.Columns {
			c.Value(o)
		}
		if k.State != nil {
			k.State(o)
		}
		if !k.Same(k.Redact(o), o) || !k.Same(k.Copy(o), o) || k.Keys(o).GetID() != "" {
			t.Errorf("%s: an empty object became another", k.Noun)
		}
	}
}

func TestKeys(t *testing.T) {
	for _, k := range kinds.All() {
		o := k.New()
		o.SetID("id")
		o.SetMeta(api.Meta{Changes: 7})
		o.Annotated().Name = "name"
		o.Annotated().Labels = map[string]string{"a": "b"}
		short := k.Keys(o)
		if short.GetID() != "id" || short.GetMeta().Changes != 7 || k.Name(short) != "name" || len(k.Labels(short)) > 0 {
			t.Errorf("%s: %v", k.Noun, short)
		}
	}
}
