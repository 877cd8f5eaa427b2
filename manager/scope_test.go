package manager_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"
	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/kinds"
	"holdfast/manager"
	"holdfast/manager/state/store"
)

const resources = holdfast.Kind_KIND_RESOURCE

func programScope() *api.ClientScope {
	return &api.ClientScope{Kinds: []api.KindRight{
		{Kind: "job", Write: true},
		{Kind: "shared", NamePrefix: "own-", Write: true},
		{Kind: "queue"},
		{Kind: "leader", NamePrefix: "own-", Write: true},
	}}
}

func deployerScope() *api.ClientScope {
	return &api.ClientScope{Stacks: []string{"shop"}, MaxReplicas: 5}
}

// scoped issues a certificate with a scope.
func (r running) scoped(t *testing.T, name string, s *api.ClientScope) ca.Bundle {
	t.Helper()
	eventually(t, func() bool { return r.Cluster() != nil })
	key, request, err := ca.NewRequest()
	if err != nil {
		t.Fatal(err)
	}
	issued := must(holdfast.NewScopesClient(r.control(t)).IssueScopedCertificate(t.Context(), &holdfast.IssueScopedCertificateRequest{
		Name: name, CSR: request, TTL: types.DurationProto(time.Hour), Scope: s,
	}))
	return ca.Bundle{Chain: issued.Certificate, Key: key, Roots: issued.Roots}
}

// stack returns a request for a stack with one service, and one object of each other kind.
func stack(name, data string) *holdfast.DeployRequest {
	named := func(part string) api.Annotations { return api.Annotations{Name: name + "_" + part} }
	file := func(path string) *api.FileTarget { return &api.FileTarget{Name: path, UID: "0", GID: "0", Mode: 0o444} }
	web := api.ServiceSpec{
		Annotations: named("web"), Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 2}},
		Task: api.TaskSpec{
			Networks: []*api.NetworkAttachmentConfig{{Target: name + "_net"}},
			Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{
				Image: "example/app:1", Env: []string{"A=1"}, Mounts: []*api.Mount{{Type: api.Mount_BIND, Source: "/srv/data", Target: "/data"}},
				Secrets: []*api.SecretReference{{SecretName: name + "_key", Target: &api.SecretReference_File{File: file("key")}}},
				Configs: []*api.ConfigReference{{ConfigName: name + "_conf", Target: &api.ConfigReference_File{File: file("/conf")}}},
			}},
		},
	}
	web.Annotations.Labels = map[string]string{kinds.ImageLabel: "example/app:1"}
	return &holdfast.DeployRequest{
		Name: name, Services: []api.ServiceSpec{web}, Networks: []api.NetworkSpec{{Annotations: named("net")}},
		Secrets: []api.SecretSpec{{Annotations: named("key"), Data: []byte(data)}},
		Configs: []api.ConfigSpec{{Annotations: named("conf"), Data: []byte(data + "\n")}},
	}
}

func deploy(t *testing.T, conn grpc.ClientConnInterface, r *holdfast.DeployRequest) error {
	t.Helper()
	_, err := holdfast.NewStacksClient(conn).Deploy(t.Context(), r)
	return errkind.FromStatus(err)
}

func txn(t *testing.T, conn grpc.ClientConnInterface, operations ...*holdfast.Operation) (*holdfast.TxnResponse, error) {
	t.Helper()
	reply, err := holdfast.NewObjectsClient(conn).Txn(t.Context(), &holdfast.TxnRequest{Operations: operations})
	return reply, errkind.FromStatus(err)
}

func creating(o kinds.Object) *holdfast.Operation {
	return &holdfast.Operation{Op: &holdfast.Operation_Create{Create: query.Wrap(o)}}
}

func updating(o kinds.Object, specOnly bool) *holdfast.Operation {
	return &holdfast.Operation{Op: &holdfast.Operation_Update{Update: &holdfast.Update{Object: query.Wrap(o), SpecOnly: specOnly}}}
}

func removing(kind holdfast.Kind, id string, purge bool) *holdfast.Operation {
	return &holdfast.Operation{Op: &holdfast.Operation_Remove{Remove: &holdfast.Remove{Kind: kind, ID: id, Purge: purge}}}
}

func restoring(kind holdfast.Kind, id string, number uint64) *holdfast.Operation {
	return &holdfast.Operation{Op: &holdfast.Operation_Restore{Restore: &holdfast.Restore{Kind: kind, ID: id, Number: number}}}
}

func resource(kind, name, value string) *api.Resource {
	return &api.Resource{Kind: kind, Annotations: api.Annotations{Name: name}, Payload: &types.Any{TypeUrl: "test", Value: []byte(value)}}
}

func (r running) service(name string) *api.Service {
	return must(store.Services.FindAll(r.Root(), store.ByName(name)))[0].Copy()
}

// A deployment with a scope passes or fails as a whole, and its error names what needs an admin.
func TestScopedDeployments(t *testing.T) {
	t.Parallel()
	managers := startThree(t, manager.Config{})
	admin, ci := managers[0].control(t), managers[1].as(t, managers[0].scoped(t, "ci", deployerScope()))
	container := func(r *holdfast.DeployRequest) *api.ContainerSpec { return r.Services[0].Task.GetContainer() }
	image := func(image string) func(*holdfast.DeployRequest) {
		return func(r *holdfast.DeployRequest) { container(r).Image = image }
	}
	replicas := func(n uint64) func(*holdfast.DeployRequest) {
		return func(r *holdfast.DeployRequest) { r.Services[0].GetReplicated().Replicas = n }
	}
	digest := "sha256:" + strings.Repeat("ab", 32)
	for name, c := range map[string]struct {
		change  func(*holdfast.DeployRequest)
		refusal string
	}{
		"nothing":                   {func(*holdfast.DeployRequest) {}, ""},
		"a tag":                     {image("example/app:2"), ""},
		"a digest":                  {image("docker.io/example/app@" + digest), ""},
		"another repository":        {image("example/other:1"), "spec.task.container.image (to another repository) of the service shop_web"},
		"a repository below":        {image("example/app/x:1"), "container.image"},
		"another registry":          {image("other.test/example/app:1"), "container.image"},
		"a spelling of the default": {image("library/example/app:1"), "container.image"},
		"an image ID":               {image(digest), "container.image"},
		"replicas at the limit":     {replicas(5), ""},
		"no replicas":               {replicas(0), ""},
		"too many replicas":         {replicas(6), "spec.replicated.replicas (to more than 5)"},
		"another spelling":          {func(r *holdfast.DeployRequest) { container(r).DNSConfig = &api.ContainerSpec_DNSConfig{} }, ""},
		"a template in a path": {
			func(r *holdfast.DeployRequest) { container(r).Mounts[0].Source = `/srv/{{"..\x2fetc\x2fx"}}/../data` }, "mounts[/data].source",
		},
		"a tag and a variable": {
			func(r *holdfast.DeployRequest) {
				container(r).Image, container(r).Env = "example/app:2", []string{"A=2"}
			},
			"lacks the right to change spec.task.container.env[A] of the service shop_web",
		},
		"the data of a secret": {func(r *holdfast.DeployRequest) { r.Secrets[0].Data = []byte("other") }, "create the secret shop_key"},
		"another service": {func(r *holdfast.DeployRequest) {
			r.Services = append(r.Services, *r.Services[0].Copy())
			r.Services[1].Annotations.Name = "shop_more"
		}, "create the service shop_more"},
		"no service":    {func(r *holdfast.DeployRequest) { r.Services = nil }, "remove the service shop_web"},
		"a dry run":     {func(r *holdfast.DeployRequest) { r.DryRun, container(r).User = true, "root" }, "container.user"},
		"no history":    {func(r *holdfast.DeployRequest) { r.MaxHistory, container(r).Image = 1, "example/app:3" }, "fewer than 10 releases"},
		"another stack": {func(r *holdfast.DeployRequest) { *r = *stack("Shop", "x") }, "lacks the right to deploy the stack Shop"},
	} {
		if err := deploy(t, admin, stack("shop", "data")); err != nil {
			t.Fatal(err)
		}
		before, r := managers[0].service("shop_web"), stack("shop", "data")
		c.change(r)
		switch err := deploy(t, ci, r); {
		case c.refusal == "" && err != nil:
			t.Errorf("%s: %v", name, err)
		case c.refusal != "" && (!errkind.Is(err, errkind.NotAllowed) || !strings.Contains(err.Error(), c.refusal)):
			t.Errorf("%s: got %v, want a refusal with %q", name, err, c.refusal)
		case c.refusal != "" && !managers[0].service("shop_web").Equal(before):
			t.Errorf("%s: the refused deployment has changed the service", name)
		case strings.Contains(errkind.Hint(err), "an admin must") && !strings.HasPrefix(errkind.Hint(err), "nothing was changed"):
			t.Errorf("%s: the hint does not say that all of the deployment was refused: %s", name, errkind.Hint(err))
		}
	}
}

// Deployments from CI push out the releases of an admin. The secrets that only those used must not block them.
func TestScopedDeploymentsOutliveHistory(t *testing.T) {
	t.Parallel()
	m := start(t, t.TempDir()+"/m", manager.Config{})
	admin, ci := m.control(t), m.as(t, m.scoped(t, "ci", deployerScope()))
	for _, data := range []string{"old", "new"} {
		if err := deploy(t, admin, stack("shop", data)); err != nil {
			t.Fatal(err)
		}
	}
	_, err := holdfast.NewStacksClient(ci).Rollback(t.Context(), &holdfast.RollbackRequest{Name: "shop"})
	if !errkind.Is(errkind.FromStatus(err), errkind.NotAllowed) {
		t.Errorf("a rollback to the admin's earlier secret: %v", err)
	}
	for i := range 15 {
		r := stack("shop", "new")
		r.Services[0].Task.GetContainer().Image = fmt.Sprint("example/app:v", i)
		if err := deploy(t, ci, r); err != nil {
			t.Fatalf("deployment %d: %v", i, err)
		}
	}
	must(holdfast.NewStacksClient(ci).Rollback(t.Context(), &holdfast.RollbackRequest{Name: "shop"}))
	if image := m.service("shop_web").Spec.Task.GetContainer().Image; image != "example/app:v13" {
		t.Errorf("the image is %s after the rollback", image)
	}
	if n := store.Releases.Count(m.Root(), ""); n != 10 {
		t.Errorf("%d releases are kept, want 10", n)
	}
}

// Whoever follows the advice after a refusal gets the same rights again, and no more.
func TestRenewalKeepsRights(t *testing.T) {
	t.Parallel()
	m := start(t, t.TempDir()+"/m", manager.Config{})
	for want, b := range map[string]ca.Bundle{
		"client-cert --stack shop --max-replicas 5 ci": m.scoped(t, "ci", deployerScope()),
		"client-cert --read-only joe":                  must(m.Issue("joe", ca.Viewer)),
		"--write-kind job --write-kind shared/own- --read-kind queue --write-kind leader/own- app": m.scoped(t, "app", programScope()),
	} {
		user := must(ca.Describe(b.Chain)).Owner.Name
		revoke := &holdfast.RevokeCertificateRequest{NameOrSerial: user, Unlisted: true}
		must(holdfast.NewAccessClient(m.control(t)).RevokeCertificate(t.Context(), revoke))
		_, err := holdfast.NewObjectsClient(m.as(t, b)).List(t.Context(), &holdfast.ListRequest{Kind: resources})
		if e, ok := errors.AsType[*errkind.Error](errkind.FromStatus(err)); !ok || !strings.HasSuffix(e.Hint, want) {
			t.Errorf("got %+v, want a hint with %q", e, want)
		}
	}
}

// docker stack deploy updates all secrets and configs of its stack, whether they have changed or not.
func TestScopedUpdatesOfData(t *testing.T) {
	t.Parallel()
	f := newScopeFixture(t)
	ci := api.NewControlClient(f.as(t, f.scoped(t, "ci", deployerScope())))
	for _, c := range []struct {
		stack, label string
		isRefused    bool
	}{{"shop", "", false}, {"shop", "new", true}, {"blog", "", true}} {
		secret := must(store.Secrets.FindAll(f.Root(), store.ByStack(c.stack)))[0].Copy()
		config := must(store.Configs.FindAll(f.Root(), store.ByStack(c.stack)))[0].Copy()
		if c.label != "" {
			secret.Spec.Annotations.Labels[c.label], config.Spec.Annotations.Labels[c.label] = "", ""
		}
		_, secretErr := ci.UpdateSecret(t.Context(), &api.UpdateSecretRequest{
			SecretID: secret.ID, SecretVersion: &secret.Meta.Version, Spec: &secret.Spec,
		})
		_, configErr := ci.UpdateConfig(t.Context(), &api.UpdateConfigRequest{
			ConfigID: config.ID, ConfigVersion: &config.Meta.Version, Spec: &config.Spec,
		})
		for _, err := range []error{secretErr, configErr} {
			if (err != nil) != c.isRefused || c.isRefused && !errkind.Is(errkind.FromStatus(err), errkind.NotAllowed) {
				t.Errorf("%+v: %v", c, err)
			}
		}
	}
}
