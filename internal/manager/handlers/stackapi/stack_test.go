package stackapi_test

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/handlers/stackapi"
	"holdfast/internal/wire/descriptors"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// canary is the data of secrets. Only the store may ever contain it.
const canary = "canary-4711"

// reader reads the newest state.
type reader struct{ store *store.MemoryStore }

func (r reader) Read(context.Context) (store.ReadTx, error) { return r.store.Root(), nil }

// fixture is a server with its own store.
type fixture struct {
	*stackapi.Server
	t     testing.TB
	store *store.MemoryStore
}

func newFixture(t testing.TB) *fixture { return newFixtureOver(t, storetest.New(t)) }

// newFixtureOver returns a server for a given store.
func newFixtureOver(t testing.TB, s *store.MemoryStore) *fixture {
	t.Helper()
	return &fixture{stackapi.New(config(t, s)), t, s}
}

func config(t testing.TB, s *store.MemoryStore) stackapi.Config {
	t.Helper()
	files, err := descriptors.New()
	if err != nil {
		t.Fatal(err)
	}
	return stackapi.Config{Store: s, Reader: reader{s}, Files: files, Key: []byte("key")}
}

// deploy runs a deployment, which must succeed.
func (f *fixture) deploy(r *holdfast.DeployRequest) *holdfast.DeployResponse {
	f.t.Helper()
	resp, err := f.Deploy(f.t.Context(), r)
	if err != nil {
		f.t.Fatalf("deploy %s: %v", r.Name, err)
	}
	return resp
}

// update runs a transaction, which must succeed.
func (f *fixture) update(fn func(tx *store.Tx) error) {
	f.t.Helper()
	if _, err := f.store.Update(f.t.Context(), fn); err != nil {
		f.t.Fatal(err)
	}
}

// network creates a network outside of stacks, or with a stack's label.
func (f *fixture) network(name string, labels map[string]string) *api.Network {
	f.t.Helper()
	var made *api.Network
	f.update(func(tx *store.Tx) (err error) {
		made, err = store.Networks.Create(tx, &api.Network{
			Spec: api.NetworkSpec{Annotations: api.Annotations{Name: name, Labels: labels}},
		})
		return err
	})
	return made
}

// data creates a secret and a config with the same name, outside of stacks.
func (f *fixture) data(name string) {
	f.t.Helper()
	a := api.Annotations{Name: name}
	f.update(func(tx *store.Tx) error {
		if _, err := store.Secrets.Create(tx, &api.Secret{Spec: api.SecretSpec{Annotations: a, Data: []byte(canary)}}); err != nil {
			return err
		}
		_, err := store.Configs.Create(tx, &api.Config{Spec: api.ConfigSpec{Annotations: a, Data: []byte("c")}})
		return err
	})
}

// task creates a running task of a service.
func (f *fixture) task(s *api.Service) {
	f.t.Helper()
	f.update(func(tx *store.Tx) error {
		_, err := store.Tasks.Create(tx, &api.Task{
			ServiceID: s.ID, Slot: 1, Spec: s.Spec.Task, ServiceAnnotations: s.Spec.Annotations,
			DesiredState: api.TaskState_RUNNING, Status: api.TaskStatus{State: api.TaskState_RUNNING},
		})
		return err
	})
}

// service returns a service by name.
func (f *fixture) service(name string) *api.Service {
	f.t.Helper()
	all, err := store.Services.FindAll(f.store.Root(), store.ByName(name))
	if err != nil || len(all) != 1 {
		f.t.Fatalf("service %s: %v, %v", name, all, err)
	}
	return all[0]
}

// suffix matches the name of a secret or config that another one has replaced. The group is its former name.
var suffix = regexp.MustCompile(`^([a-z]+_(?:[a-z]+))-[0-9a-z]{12}$`)

// short returns the stack's name for a secret or config.
func short(name string) string { return suffix.ReplaceAllString(name, "$1") }

// inventory lists all services, networks, secrets and configs of the store, without the suffixes of their names.
func (f *fixture) inventory() string {
	tx := f.store.Root()
	var all []string
	add := func(kind, name string) { all = append(all, kind+" "+name) }
	for o := range must(store.Services.Find(tx, store.ByNamePrefix(""))) {
		add("service", o.Spec.Annotations.Name)
	}
	for o := range must(store.Networks.Find(tx, store.ByNamePrefix(""))) {
		add("network", o.Spec.Annotations.Name)
	}
	for o := range must(store.Secrets.Find(tx, store.ByNamePrefix(""))) {
		add("secret", short(o.Spec.Annotations.Name))
	}
	for o := range must(store.Configs.Find(tx, store.ByNamePrefix(""))) {
		add("config", short(o.Spec.Annotations.Name))
	}
	return strings.Join(all, ", ")
}

// releases returns the number of releases of all stacks.
func (f *fixture) releases() int {
	return len(must(store.Releases.FindAll(f.store.Root(), store.All())))
}

func must[V any](v V, err error) V {
	if err != nil {
		panic(err)
	}
	return v
}

// format returns changes on one line, without the suffixes of names.
func format(changes []*holdfast.StackChange) string {
	var all []string
	for _, c := range changes {
		kind := strings.ToLower(strings.TrimPrefix(c.Kind.String(), "KIND_"))
		all = append(all, fmt.Sprintf("%s %s %s", strings.ToLower(c.Action.String()), kind, short(c.Name)))
	}
	return strings.Join(all, ", ")
}

func withRequest(t testing.TB, id string) context.Context {
	return state.WithRequest(t.Context(), state.Request{ID: "0.abcdefghijklmnop" + id, Digest: []byte(id)})
}

// app returns a stack of two services, a network, a secret and a config.
func app(name string) *holdfast.DeployRequest {
	web := serviceSpec(name + "_web")
	web.Task.Networks = []*api.NetworkAttachmentConfig{{Target: name + "_front", Aliases: []string{"web"}}}
	web.Task.GetContainer().PullOptions = &api.ContainerSpec_PullOptions{RegistryAuth: canary}
	web.Task.GetContainer().Secrets = []*api.SecretReference{{
		SecretName: name + "_key", Target: &api.SecretReference_File{File: &api.FileTarget{Name: "key"}},
	}}
	web.Task.GetContainer().Configs = []*api.ConfigReference{{
		ConfigName: name + "_conf", Target: &api.ConfigReference_File{File: &api.FileTarget{Name: "conf"}},
	}}
	return &holdfast.DeployRequest{
		Name:     name,
		Services: []api.ServiceSpec{web, serviceSpec(name + "_db")},
		Networks: []api.NetworkSpec{{
			Annotations: api.Annotations{Name: name + "_front"}, DriverConfig: &api.Driver{Name: "overlay"},
		}},
		Secrets: []api.SecretSpec{{Annotations: api.Annotations{Name: name + "_key"}, Data: []byte(canary)}},
		Configs: []api.ConfigSpec{{Annotations: api.Annotations{Name: name + "_conf"}, Data: []byte("listen 80")}},
	}
}

func serviceSpec(name string, ports ...uint32) api.ServiceSpec {
	s := api.ServiceSpec{
		Annotations: api.Annotations{Name: name},
		Task: api.TaskSpec{Runtime: &api.TaskSpec_Container{
			Container: &api.ContainerSpec{Image: "busybox:1"},
		}},
		Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 1}},
	}
	for _, p := range ports {
		if s.Endpoint == nil {
			s.Endpoint = &api.EndpointSpec{}
		}
		s.Endpoint.Ports = append(s.Endpoint.Ports, &api.PortConfig{TargetPort: 80, PublishedPort: p})
	}
	return s
}

// wantError checks the kind of an error, the path of its field and parts of its text.
func wantError(t testing.TB, err error, kind errkind.Kind, field string, texts ...string) {
	t.Helper()
	e, ok := errors.AsType[*errkind.Error](err)
	if !ok {
		t.Fatalf("got %v, which has no kind; want kind %d", err, kind)
	}
	if e.Kind != kind || e.Field != field {
		t.Errorf("got %q of kind %d, field %q; want kind %d, field %q", err, e.Kind, e.Field, kind, field)
	}
	for _, text := range texts {
		if !strings.Contains(err.Error(), text) {
			t.Errorf("got %q, want it to contain %q", err, text)
		}
	}
	if strings.Contains(err.Error()+e.Hint, canary) {
		t.Errorf("the data of a secret is in %q, %q", err, e.Hint)
	}
}
