package progress

import (
	"strings"
	"testing"

	"holdfast/api"
)

func TestCollisions(t *testing.T) {
	network := func(id, name, driver string) *api.Network {
		spec := api.NetworkSpec{Annotations: api.Annotations{Name: name}, Ingress: name == "ingress"}
		return &api.Network{ID: id, Spec: spec, DriverState: &api.Driver{Name: driver}}
	}
	networks := []*api.Network{
		network("123456789a", "front", "overlay"), network("123456789b", "back", "overlay"), network("12345678xa", "apart", "overlay"),
		network("12345678xb", "ingress", "overlay"), network("12345678xc", "local", "bridge"),
	}
	for used, want := range map[string]string{
		"123456789a": "front and back", "123456789b": "back and front", "123456789a 123456789b": "front and back",
		"12345678xa": "", "12345678xc": "", "": "",
	} {
		s := &api.Service{}
		for id := range strings.FieldsSeq(used) {
			s.Spec.Task.Networks = append(s.Spec.Task.Networks, &api.NetworkAttachmentConfig{Target: id})
		}
		got := Collisions(s, networks)
		if len(got) != min(len(want), 1) || !strings.Contains(strings.Join(got, ""), want) {
			t.Errorf("in the networks %q: %q, want %q", used, got, want)
		}
	}
}
