package rules_test

import (
	"context"
	"errors"
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// world is a store with objects of all kinds that a spec can refer to.
type world struct {
	*store.MemoryStore
	t       testing.TB
	loop    *storetest.Loop
	network *api.Network
	ingress *api.Network
	secrets [2]*api.Secret
	configs [2]*api.Config
	request state.Request // of each transaction
}

func newWorld(t testing.TB) *world {
	loop := storetest.NewLoop(t, store.Options{})
	w := &world{MemoryStore: loop.Store, t: t, loop: loop}
	w.must(func(tx *store.Tx) (err error) {
		w.network, err = rules.CreateNetwork(tx, networkSpec("front"))
		return err
	})
	w.must(func(tx *store.Tx) (err error) {
		spec := networkSpec("ingress")
		spec.Ingress = true
		w.ingress, err = rules.CreateNetwork(tx, spec)
		return err
	})
	for i, name := range []string{"one", "two"} {
		w.must(func(tx *store.Tx) (err error) {
			w.secrets[i], err = rules.CreateSecret(tx, secretSpec(name))
			return err
		})
		w.must(func(tx *store.Tx) (err error) {
			w.configs[i], err = rules.CreateConfig(tx, configSpec(name))
			return err
		})
	}
	return w
}

// try runs fn in a transaction.
func (w *world) try(fn func(*store.Tx) error) error {
	_, err := w.Update(state.WithRequest(context.Background(), w.request), fn)
	return err
}

func (w *world) must(fn func(*store.Tx) error) {
	w.t.Helper()
	if err := w.try(fn); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) service(spec *api.ServiceSpec) *api.Service {
	w.t.Helper()
	var s *api.Service
	w.must(func(tx *store.Tx) (err error) {
		s, err = rules.CreateService(tx, spec)
		return err
	})
	return s
}

func named(name string) api.Annotations { return api.Annotations{Name: name} }

func networkSpec(name string) *api.NetworkSpec { return &api.NetworkSpec{Annotations: named(name)} }

func secretSpec(name string) *api.SecretSpec {
	return &api.SecretSpec{Annotations: named(name), Data: []byte("data of " + name)}
}

func configSpec(name string) *api.ConfigSpec {
	return &api.ConfigSpec{Annotations: named(name), Data: []byte("data of " + name)}
}

// serviceSpec returns a minimal valid spec.
func serviceSpec(name string) *api.ServiceSpec {
	return &api.ServiceSpec{
		Annotations: named(name),
		Task: api.TaskSpec{Runtime: &api.TaskSpec_Container{
			Container: &api.ContainerSpec{Image: "nginx:1.27"},
		}},
		Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 2}},
	}
}

func ingressPort(published uint32) *api.PortConfig {
	return &api.PortConfig{TargetPort: 80, PublishedPort: published}
}

func hostPort(published uint32) *api.PortConfig {
	p := ingressPort(published)
	p.PublishMode = api.PortConfig_HOST
	return p
}

func publishing(name string, ports ...*api.PortConfig) *api.ServiceSpec {
	s := serviceSpec(name)
	s.Endpoint = &api.EndpointSpec{Ports: ports}
	return s
}

func (w *world) secretRef(i int, file string) *api.SecretReference {
	return &api.SecretReference{
		SecretID: w.secrets[i].ID, SecretName: w.secrets[i].Spec.Annotations.Name,
		Target: &api.SecretReference_File{File: &api.FileTarget{Name: file}},
	}
}

func (w *world) configRef(i int, file string) *api.ConfigReference {
	return &api.ConfigReference{
		ConfigID: w.configs[i].ID, ConfigName: w.configs[i].Spec.Annotations.Name,
		Target: &api.ConfigReference_File{File: &api.FileTarget{Name: file}},
	}
}

func nanos(n int32) *types.Duration { return &types.Duration{Nanos: n} }

// want checks that err has the given kind and field. An empty field is not checked.
func want(t *testing.T, err error, kind errkind.Kind, field string) {
	t.Helper()
	e, ok := errors.AsType[*errkind.Error](err)
	switch {
	case err == nil:
		t.Errorf("accepted, want kind %d for %s", kind, field)
	case !ok:
		t.Errorf("error of type %T: %v", err, err)
	case e.Kind != kind:
		t.Errorf("kind %d, want %d: %v", e.Kind, kind, err)
	case field != "" && e.Field != field:
		t.Errorf("field %q, want %q: %v", e.Field, field, err)
	case e.Msg == "":
		t.Errorf("no message")
	}
}
