package rules_test

import (
	"strings"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules"
	"holdfast/internal/wire/jsonvalue"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// widget creates a resource, and its extension if necessary.
func (w *world) widget(change func(*api.Resource)) (r *api.Resource, err error) {
	r = &api.Resource{Kind: "widget", Annotations: named("a"), Payload: jsonvalue.Wrap([]byte("{}"))}
	change(r)
	err = w.try(func(tx *store.Tx) error {
		if _, err := rules.Create(tx, &api.Extension{Annotations: named("widget")}); err != nil {
			return err
		}
		created, err := rules.Create(tx, r)
		r, _ = created.(*api.Resource)
		return err
	})
	return r, err
}

func TestValidResources(t *testing.T) {
	for name, change := range map[string]func(*api.Resource){
		"status":    func(r *api.Resource) { r.Status = jsonvalue.Wrap([]byte("1")) },
		"ttl":       func(r *api.Resource) { r.TTL = types.DurationProto(time.Second) },
		"slash":     func(r *api.Resource) { r.Annotations.Name = "a/b" },
		"long name": func(r *api.Resource) { r.Annotations.Name = strings.Repeat("a", 65) },
	} {
		if _, err := newWorld(t).withPresentFormat().widget(change); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestInvalidResources(t *testing.T) {
	for _, c := range []struct {
		field  string
		change func(*api.Resource)
	}{
		{"payload", func(r *api.Resource) { r.Payload.Value = []byte("{") }},
		{"status", func(r *api.Resource) { r.Status = jsonvalue.Wrap(nil) }},
		{"ttl", func(r *api.Resource) { r.TTL = &types.Duration{} }},
		{"ttl", func(r *api.Resource) { r.TTL = &types.Duration{Seconds: 1 << 60} }},
		{"annotations.name", func(r *api.Resource) { r.Annotations.Name = "/a" }},
	} {
		_, err := newWorld(t).withPresentFormat().widget(c.change)
		want(t, err, errkind.Invalid, c.field)
	}
}

func TestOlderClientKeepsStatusAndTTL(t *testing.T) {
	for _, c := range []struct {
		undeclared            bool
		specOnly, status, ttl bool
	}{{true, false, true, true}, {true, true, true, true}, {false, true, true, false}, {false, false, false, false}} {
		w := newWorld(t).withPresentFormat()
		r, err := w.widget(func(r *api.Resource) { r.Status, r.TTL = jsonvalue.Wrap([]byte("1")), types.DurationProto(time.Hour) })
		if err != nil {
			t.Fatal(err)
		}
		sent := &api.Resource{ID: r.ID, Meta: r.Meta, Kind: r.Kind, Annotations: r.Annotations}
		_, err = w.Update(state.WithRequest(t.Context(), state.Request{IsUndeclared: c.undeclared}), func(tx *store.Tx) error {
			_, err := rules.Update(tx, sent, c.specOnly)
			return err
		})
		r = store.Resources.Get(w.Root(), r.ID)
		if err != nil || r.Payload != nil || (r.Status != nil) != c.status || (r.TTL != nil) != c.ttl {
			t.Errorf("%+v: got %v, %v", c, r, err)
		}
	}
}
