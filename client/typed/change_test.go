package typed

import (
	"testing"

	"holdfast/api"
	"holdfast/internal/wire/jsonvalue"
)

func TestChangeIsOfStatus(t *testing.T) {
	for name, c := range map[string]struct {
		edit func(*api.Resource)
		want bool
	}{
		"the status":                 {func(r *api.Resource) { r.Status = jsonvalue.Wrap([]byte("2")) }, true},
		"the generation":             {func(r *api.Resource) { r.Meta.Generation++ }, false},
		"another item with the name": {func(r *api.Resource) { r.ID = "b" }, false},
		"the value, after a restore": {func(r *api.Resource) { r.Payload = jsonvalue.Wrap([]byte("2")) }, false},
		"a label, after a restore":   {func(r *api.Resource) { r.Annotations.Labels = map[string]string{"a": "b"} }, false},
	} {
		before := &api.Resource{ID: "a", Meta: api.Meta{Generation: 2}, Payload: jsonvalue.Wrap([]byte("1"))}
		after := before.Copy()
		after.Meta.Version.Index++
		c.edit(after)
		if got := (change{before: before, after: after}).isOfStatus(); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
