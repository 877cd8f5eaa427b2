package kinds_test

import (
	"testing"

	"holdfast/api"
	"holdfast/internal/kinds"
)

func TestSameWork(t *testing.T) {
	spec := func(c api.ContainerSpec, r *api.ResourceRequirements) *api.TaskSpec {
		return &api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &c}, Resources: r}
	}
	for other, same := range map[*api.TaskSpec]bool{
		spec(api.ContainerSpec{Privileges: &api.Privileges{}, DNSConfig: &api.ContainerSpec_DNSConfig{}}, nil): true,
		spec(api.ContainerSpec{}, &api.ResourceRequirements{Limits: &api.Resources{}}):                         true,
		spec(api.ContainerSpec{Privileges: &api.Privileges{NoNewPrivileges: true}}, nil):                       false,
		spec(api.ContainerSpec{}, &api.ResourceRequirements{Limits: &api.Resources{NanoCPUs: 1}}):              false,
	} {
		before := other.Copy()
		if got := kinds.SameWork(spec(api.ContainerSpec{}, nil), other); got != same || !other.Equal(before) {
			t.Errorf("%v: got %v, and it is now %v", before, got, other)
		}
	}
}
