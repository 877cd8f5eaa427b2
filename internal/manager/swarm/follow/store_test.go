package follow_test

import (
	"context"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/handlers/objectapi"
	"holdfast/internal/manager/swarm/follow/followtest"
	"holdfast/internal/wire"
	"holdfast/internal/wire/descriptors"
	"holdfast/manager/controlapi"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// reader reads the newest state.
type reader struct{ *store.MemoryStore }

func (r reader) Read(context.Context) (store.ReadTx, error)   { return r.Root(), nil }
func (r reader) Newest(context.Context) (store.ReadTx, error) { return r.Root(), nil }

// cluster is a cluster that follows a swarm.
type cluster struct {
	*testing.T
	swarm   *followtest.Swarm
	control *controlapi.Server // of the cluster
	docker  *controlapi.Server // of the swarm
	objects *objectapi.Server
}

func newCluster(t *testing.T) *cluster {
	t.Helper()
	files, err := descriptors.New()
	if err != nil {
		t.Fatal(err)
	}
	s := followtest.New(t)
	r := reader{s.Cluster.MemoryStore}
	return &cluster{t, s, controlapi.New(s.Cluster, r), controlapi.New(s.MemoryStore, reader{s.MemoryStore}), objectapi.New(s.Cluster, r, files)}
}

func must[V any](v V, err error) V {
	if err != nil {
		panic(err)
	}
	return v
}

func spec(name, image string) *api.ServiceSpec {
	return &api.ServiceSpec{
		Annotations: api.Annotations{Name: name},
		Task:        api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: image}}},
		Mode:        &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 1}},
	}
}

// images returns the images that a service of the cluster has had, the newest first, with who has set them.
func (c *cluster) images(id string) string {
	var all []string
	for v := range c.swarm.Cluster.Log().Versions(store.Services.AnyTable, id) {
		s := v.Object.(*api.Service)
		all = append(all, s.Spec.Task.GetContainer().Image+" "+s.Meta.SpecActor)
	}
	return strings.Join(all, ", ")
}

func restore(kind holdfast.Kind, id string, number uint64) *holdfast.TxnRequest {
	return &holdfast.TxnRequest{Operations: []*holdfast.Operation{{Op: &holdfast.Operation_Restore{Restore: &holdfast.Restore{Kind: kind, ID: id, Number: number}}}}}
}

// A change that goes back is made by the swarm, and the history says who has asked for it. All others are refused.
func TestGoingBack(t *testing.T) {
	c := newCluster(t)
	ctx := state.WithRequest(t.Context(), state.Request{Caller: "jane", Message: "it was slow"})
	web := must(c.docker.CreateService(ctx, &api.CreateServiceRequest{Spec: spec("web", "one")})).Service
	for _, image := range []string{"two", "three"} {
		web = must(c.docker.UpdateService(ctx, &api.UpdateServiceRequest{ServiceID: web.ID, ServiceVersion: &web.Meta.Version, Spec: spec("web", image)})).Service
	}
	c.swarm.Wait()

	here := store.Services.Get(c.swarm.Cluster.Root(), web.ID)
	_, err := c.control.UpdateService(ctx, &api.UpdateServiceRequest{ServiceID: web.ID, ServiceVersion: &here.Meta.Version, Spec: spec("web", "four")})
	if !errkind.Is(err, errkind.Refused) || err.Error() != "service web: this cluster follows a Docker swarm and is read-only" {
		t.Errorf("an update: %v", err)
	}
	done := must(c.control.UpdateService(ctx, &api.UpdateServiceRequest{
		ServiceID: web.ID, ServiceVersion: &here.Meta.Version, Spec: &here.Spec, Rollback: api.UpdateServiceRequest_PREVIOUS,
	})).Service
	there := store.Services.Get(c.swarm.Root(), web.ID)
	if got := done.Spec.Task.GetContainer().Image; got != "two" || there.Spec.Task.GetContainer().Image != "two" || there.UpdateStatus.State != api.UpdateStatus_ROLLBACK_STARTED {
		t.Errorf("rolled back to %s; the swarm has %v", got, there)
	}
	back := must(c.objects.Txn(ctx, restore(holdfast.Kind_KIND_SERVICE, web.ID, 1)))
	if got := back.Objects[0].Value().(*api.Service); got.Spec.Task.GetContainer().Image != "one" || got.Meta.SwarmVersion.Index != c.swarm.Root().Revision() {
		t.Errorf("restored %v", got)
	}
	if got := c.images(web.ID); got != "one swarm, two swarm, three swarm, two jane, one jane" {
		t.Errorf("history: %s", got)
	}
	c.swarm.Refuse = func(string) error { return status.Error(codes.Unknown, "update out of sequence") }
	if _, err := c.objects.Txn(ctx, restore(holdfast.Kind_KIND_SERVICE, web.ID, 2)); !errkind.Is(err, errkind.OutOfSequence) {
		t.Errorf("out of sequence: %v", err)
	}
}

// A restored object has a new ID. The result has that, and so have references in later requests.
func TestRestoreWhatWasRemoved(t *testing.T) {
	c := newCluster(t)
	ctx := t.Context()
	key := must(c.docker.CreateSecret(ctx, &api.CreateSecretRequest{Spec: &api.SecretSpec{Annotations: api.Annotations{Name: "key"}, Data: []byte("data")}})).Secret
	must(c.docker.RemoveSecret(ctx, &api.RemoveSecretRequest{SecretID: key.ID}))
	c.swarm.Wait()
	again := must(c.objects.Txn(ctx, restore(holdfast.Kind_KIND_SECRET, key.ID, 0))).Objects[0].Value().(*api.Secret)
	there := must(store.Secrets.FindAll(c.swarm.Root(), store.All()))
	if len(there) != 1 || there[0].ID != again.ID || again.ID == key.ID || string(there[0].Spec.Data) != "data" || again.Spec.Annotations.Name != "key" {
		t.Errorf("restored %v; the swarm has %v", again, there)
	}
}

// A service comes back with the present network and secret of the names that it had, although they have other IDs.
func TestRestoreWithWhatItNeeds(t *testing.T) {
	c := newCluster(t)
	ctx := t.Context()
	back := must(c.docker.CreateNetwork(ctx, &api.CreateNetworkRequest{Spec: &api.NetworkSpec{Annotations: api.Annotations{Name: "back"}}})).Network
	key := must(c.docker.CreateSecret(ctx, &api.CreateSecretRequest{Spec: &api.SecretSpec{Annotations: api.Annotations{Name: "key"}, Data: []byte("data")}})).Secret
	s := spec("web", "one")
	s.Task.Networks = []*api.NetworkAttachmentConfig{{Target: back.ID}}
	s.Task.GetContainer().Secrets = []*api.SecretReference{{
		SecretID: key.ID, SecretName: "key", Target: &api.SecretReference_File{File: &api.FileTarget{Name: "key", UID: "0", GID: "0", Mode: 0o444}},
	}}
	web := must(c.docker.CreateService(ctx, &api.CreateServiceRequest{Spec: s})).Service
	must(c.docker.RemoveService(ctx, &api.RemoveServiceRequest{ServiceID: web.ID}))
	must(c.docker.RemoveSecret(ctx, &api.RemoveSecretRequest{SecretID: key.ID}))
	must(c.docker.RemoveNetwork(ctx, &api.RemoveNetworkRequest{NetworkID: back.ID}))
	c.swarm.Wait()

	if _, err := c.objects.Txn(ctx, restore(holdfast.Kind_KIND_SERVICE, web.ID, 0)); err == nil {
		t.Error("the service came back without its network")
	}
	must(c.objects.Txn(ctx, restore(holdfast.Kind_KIND_NETWORK, back.ID, 0)))
	must(c.objects.Txn(ctx, restore(holdfast.Kind_KIND_SECRET, key.ID, 0)))
	now := must(c.objects.Txn(ctx, restore(holdfast.Kind_KIND_SERVICE, web.ID, 0))).Objects[0].Value().(*api.Service).Spec.Task
	network, secret := store.Networks.Get(c.swarm.Root(), now.Networks[0].Target), store.Secrets.Get(c.swarm.Root(), now.GetContainer().Secrets[0].SecretID)
	if network == nil || secret == nil {
		t.Errorf("the service has %v", now)
	}
}

// A request that is sent again does not go back twice.
func TestRetry(t *testing.T) {
	c := newCluster(t)
	web := must(c.docker.CreateService(t.Context(), &api.CreateServiceRequest{Spec: spec("web", "one")})).Service
	must(c.docker.UpdateService(t.Context(), &api.UpdateServiceRequest{ServiceID: web.ID, ServiceVersion: &web.Meta.Version, Spec: spec("web", "two")}))
	c.swarm.Wait()
	ctx := state.WithRequest(t.Context(), state.Request{ID: wire.FormatRequestID(c.swarm.Cluster.Root().Revision(), strings.Repeat("x", 25)), Digest: []byte("d")})
	must(c.objects.Txn(ctx, restore(holdfast.Kind_KIND_SERVICE, web.ID, 0)))
	if _, err := c.objects.Txn(ctx, restore(holdfast.Kind_KIND_SERVICE, web.ID, 0)); !errkind.Is(err, errkind.OutOfSequence) {
		t.Errorf("the second time: %v", err)
	}
	if got := c.images(web.ID); !strings.HasPrefix(got, "one swarm, two swarm, one ") || strings.Count(got, ",") != 2 {
		t.Errorf("history: %s", got)
	}
}

// An error half-way says what was done and what was not.
func TestStopped(t *testing.T) {
	c := newCluster(t)
	ctx := t.Context()
	var ids []string
	for _, name := range []string{"a", "b", "c"} {
		s := must(c.docker.CreateSecret(ctx, &api.CreateSecretRequest{Spec: &api.SecretSpec{Annotations: api.Annotations{Name: name}, Data: []byte(name)}})).Secret
		must(c.docker.RemoveSecret(ctx, &api.RemoveSecretRequest{SecretID: s.ID}))
		ids = append(ids, s.ID)
	}
	c.swarm.Wait()
	all := &holdfast.TxnRequest{}
	for _, id := range ids {
		all.Operations = append(all.Operations, restore(holdfast.Kind_KIND_SECRET, id, 0).Operations...)
	}
	calls := 0
	c.swarm.Refuse = func(string) error {
		if calls++; calls == 2 {
			return status.Error(codes.Unavailable, "no leader")
		}
		return nil
	}
	_, err := c.objects.Txn(ctx, all)
	if !errkind.Is(err, errkind.UnknownOutcome) || err.Error() != "secret b: error from the swarm's leader: no leader; already done: "+
		"create secret a; possibly done: create secret b; not done: create secret c" {
		t.Errorf("got %v", err)
	}
}
