package rules_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules"
	"holdfast/internal/wire/jsonvalue"
	"holdfast/manager/state/store"
)

const positive = `{"properties": {"size": {"minimum": 1}}, "type": "object"}`

func sized(size int) *types.Any {
	return jsonvalue.Wrap(fmt.Appendf(nil, `{"size": %d, "x": 0}`, size))
}

// setSchema returns a transaction that gives the kind widget a schema.
func setSchema(s *api.Schema) func(*store.Tx) error {
	return func(tx *store.Tx) error {
		all, err := store.Extensions.FindAll(tx, store.All())
		if err != nil || len(all) == 0 {
			_, err = rules.Create(tx, &api.Extension{Annotations: named("widget"), Schema: s})
			return err
		}
		e := all[0].Copy()
		e.Schema = s
		_, err = rules.Update(tx, e, false)
		return err
	}
}

// editWidget returns a transaction that creates or changes a widget.
func editWidget(name string, edit func(*api.Resource)) func(*store.Tx) error {
	return func(tx *store.Tx) error {
		all, err := store.Resources.FindAll(tx, store.ByName(name))
		if err != nil || len(all) == 0 {
			r := &api.Resource{Kind: "Widget", Annotations: named(name)}
			edit(r)
			_, err = rules.Create(tx, r)
			return err
		}
		r := all[0].Copy()
		edit(r)
		_, err = rules.Update(tx, r, false)
		return err
	}
}

func putWidget(name string, value *types.Any) func(*store.Tx) error {
	return editWidget(name, func(r *api.Resource) { r.Payload = value })
}

func says(t *testing.T, err error, kind errkind.Kind, text string) {
	t.Helper()
	if !errkind.Is(err, kind) || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %v with %q", err, kind, text)
	}
}

func TestSchemaChecksValues(t *testing.T) {
	w := newWorld(t).withPresentFormat()
	says(t, w.try(setSchema(&api.Schema{JSON: `{"type": 1}`, Forced: true})), errkind.Invalid, "schema.json: is not a JSON Schema")
	w.must(setSchema(&api.Schema{JSON: positive}))
	w.must(putWidget("a", sized(1)))
	for _, name := range []string{"a", "new"} {
		says(t, w.try(putWidget(name, sized(0))), errkind.Invalid, name+`: payload: at "/size": breaks the schema's rule #/properties/size/min`)
		says(t, w.try(putWidget(name, nil)), errkind.Invalid, "got null")
		says(t, w.try(putWidget(name, &types.Any{Value: sized(1).Value})), errkind.Invalid, "must be JSON")
	}
	w.request.IsUndeclared = true
	says(t, w.try(setSchema(nil)), errkind.Refused, "cannot be changed")
	w.request.IsUndeclared = false
	w.must(setSchema(nil))
	w.must(putWidget("a", sized(0)))
}

func TestSchemaChecksStoredResources(t *testing.T) {
	w := newWorld(t).withPresentFormat()
	w.must(setSchema(nil))
	for i := range 23 {
		w.must(putWidget(fmt.Sprintf("w%02d", i), sized(min(i, 1)-min(i/2, 1)))) // only w01 matches
	}
	err := w.try(setSchema(&api.Schema{JSON: positive}))
	says(t, err, errkind.Refused, "do not match: w00, w02, w03,")
	says(t, err, errkind.Refused, `w20, and 2 more; w00 at "/size"`)
	w.must(setSchema(&api.Schema{JSON: positive, Forced: true}))
	w.must(editWidget("w00", func(r *api.Resource) { r.Annotations.Labels = map[string]string{"broken": "yes"} }))
	w.must(editWidget("w00", func(r *api.Resource) { r.Status = sized(0) }))
	w.must(putWidget("w00", jsonvalue.Wrap([]byte(`{"x":0,"size":0}`)))) // the same value, spelled otherwise
	says(t, w.try(putWidget("w00", sized(-1))), errkind.Invalid, "minimum")
	w.must(putWidget("w00", sized(5)))
}

// Whichever of the two commits first, a schema that was not forced and a value that breaks it are never both stored. The second transaction
// begins during the first run of the other, so it can commit before the next one.
func TestNoWriteSlipsPastANewSchema(t *testing.T) {
	loose, strict, write := setSchema(&api.Schema{JSON: "true"}), setSchema(&api.Schema{JSON: positive}), putWidget("a", sized(0))
	for name, c := range map[string]struct{ first, second func(*store.Tx) error }{
		"the schema overtakes": {write, strict}, "the write overtakes": {strict, write},
	} {
		for range 200 {
			w := newWorld(t).withPresentFormat()
			w.must(loose)
			began, second := make(chan struct{}, 1), make(chan error)
			go func() {
				<-began
				second <- w.try(c.second)
			}()
			errFirst := w.try(func(tx *store.Tx) error {
				select {
				case began <- struct{}{}:
				default:
				}
				return c.first(tx)
			})
			if errSecond := <-second; (errFirst == nil) == (errSecond == nil) {
				t.Fatalf("%s: exactly one must fail: %v; %v", name, errFirst, errSecond)
			}
		}
	}
}

func TestOneTransactionCannotDodgeItsOwnSchema(t *testing.T) {
	strict, write := setSchema(&api.Schema{JSON: positive}), putWidget("a", sized(0))
	for _, steps := range [][2]func(*store.Tx) error{{strict, write}, {write, strict}} {
		w := newWorld(t).withPresentFormat()
		w.must(setSchema(nil))
		err := w.try(func(tx *store.Tx) error {
			if err := steps[0](tx); err != nil {
				return err
			}
			return steps[1](tx)
		})
		if err == nil || !strings.Contains(err.Error(), "minimum") {
			t.Errorf("got %v", err)
		}
	}
}

func versioned(version int, rest string) *api.Schema {
	return &api.Schema{JSON: fmt.Sprintf(`{"x-holdfast-version": %d%s}`, version, rest)}
}

func TestSchemaVersions(t *testing.T) {
	w := newWorld(t).withPresentFormat()
	wantStored := func(want *api.Schema) {
		t.Helper()
		all, err := store.Extensions.FindAll(w.Root(), store.All())
		if err != nil || !all[0].Schema.Equal(want) {
			t.Errorf("got %v, %v; want %v", all, err, want)
		}
	}

	says(t, w.try(setSchema(&api.Schema{JSON: `{"x-holdfast-version": "2"}`})), errkind.Invalid, "whole number")
	w.must(setSchema(versioned(2, "")))
	says(t, w.try(setSchema(versioned(1, ""))), errkind.Refused, "has version 1, but the stored schema has version 2")
	says(t, w.try(setSchema(versioned(2, `, "type": "object"`))), errkind.Refused, "both have version 2")

	// A caller that declares no format succeeds with an older schema, and changes nothing.
	w.request.IsUndeclared = true
	w.must(setSchema(versioned(1, "")))
	w.must(setSchema(&api.Schema{JSON: positive}))
	wantStored(versioned(2, ""))
	says(t, w.try(setSchema(versioned(2, `, "type": "object"`))), errkind.Refused, "both have version 2")
	w.must(setSchema(versioned(3, "")))
	wantStored(versioned(3, ""))

	forced := &api.Schema{JSON: versioned(1, "").JSON, Forced: true}
	w.must(setSchema(forced))
	wantStored(forced)
	w.request.IsUndeclared = false
	w.must(setSchema(nil))
	wantStored(nil)
}

func limitVersions(n uint64) func(*store.Tx) error {
	return func(tx *store.Tx) error {
		found, err := store.Extensions.FindAll(tx, store.ByName("widget"))
		if err != nil {
			return err
		}
		e := found[0].Copy()
		e.MaxVersions = n
		_, err = rules.Update(tx, e, false)
		return err
	}
}

func TestMaxVersionsOfAKind(t *testing.T) {
	w := newWorld(t).withPresentFormat()
	w.must(setSchema(versioned(1, "")))
	w.must(limitVersions(1))

	// A caller that declares no format drops the field without knowing.
	w.request.IsUndeclared = true
	w.must(func(tx *store.Tx) error {
		all, err := store.Extensions.FindAll(tx, store.All())
		if err == nil {
			sent := &api.Extension{ID: all[0].ID, Meta: all[0].Meta, Annotations: named("widget"), Schema: versioned(2, "")}
			_, err = rules.Update(tx, sent, false)
		}
		return err
	})
	all, err := store.Extensions.FindAll(w.Root(), store.ByName("widget"))
	if err != nil || all[0].MaxVersions != 1 || !all[0].Schema.Equal(versioned(2, "")) {
		t.Errorf("got %v, %v", all, err)
	}
}
