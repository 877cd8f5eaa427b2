package stackapi_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state/store"
)

// borrower returns the stack b, whose service uses the network, the secret and the config of the stack a.
func borrower() *holdfast.DeployRequest {
	web := serviceSpec("b_web")
	web.Task = app("a").Services[0].Task
	return &holdfast.DeployRequest{
		Name: "b", Services: []api.ServiceSpec{web},
		ExternalNetworks: []string{"a_front"}, ExternalSecrets: []string{"a_key"}, ExternalConfigs: []string{"a_conf"},
	}
}

// used returns the data of the secret and the config that a service uses.
func (f *fixture) used(service string) string {
	f.t.Helper()
	c := f.service(service).Spec.Task.GetContainer()
	secret := store.Secrets.Get(f.store.Root(), c.Secrets[0].SecretID)
	config := store.Configs.Get(f.store.Root(), c.Configs[0].ConfigID)
	return strings.TrimPrefix(string(secret.Spec.Data), canary) + " " + string(config.Spec.Data)
}

// wantNames checks that the objects with the plain names have the data of a version.
func (f *fixture) wantNames(n uint64) {
	f.t.Helper()
	want := version(n)
	if s, c := f.secret("a_key"), f.config("a_conf"); string(s.Spec.Data) != string(want.Secrets[0].Data) ||
		string(c.Spec.Data) != string(want.Configs[0].Data) {
		f.t.Errorf("a_key is %q and a_conf is %q, want version %d", s.Spec.Data, c.Spec.Data, n)
	}
}

// The objects with the current data have the names that Docker gives them, so that other stacks can use them. The
// references to older objects stay valid.
func TestNamesFollowTheData(t *testing.T) {
	f := newFixture(t)
	f.deploy(version(1))
	f.wantNames(1)
	f.deploy(borrower())
	f.deploy(version(2))
	f.wantNames(2)
	if got := f.used("b_web"); got != "1 listen 1" {
		t.Errorf("b has %s before it is deployed again", got)
	}
	if got, want := f.compare(&holdfast.CompareStackRequest{Name: "b", Request: borrower()}), "service b_web update "+
		"spec.task.container.secrets[key].data:secret spec.task.container.configs[conf]."+dataOf(1, 2); got != want {
		t.Errorf("the next deployment of b would change\n%s\nwant\n%s", got, want)
	}
	f.update(func(tx *store.Tx) error { // a change that has nothing to do with the secret
		web := f.service("b_web")
		spec := web.Spec.Copy()
		spec.Mode.(*api.ServiceSpec_Replicated).Replicated.Replicas = 5
		_, err := rules.UpdateService(tx, web.ID, &web.Meta.Version, spec)
		return err
	})
	f.update(func(tx *store.Tx) error { // the previous spec refers to version 1
		web := f.service("a_web")
		_, err := rules.RollbackService(tx, web.ID, &web.Meta.Version)
		return err
	})
	if got := f.used("a_web"); got != "1 listen 1" {
		t.Errorf("after the rollback of the service, it has %s", got)
	}
	f.deploy(borrower())
	if got := f.used("b_web"); got != "2 listen 2" {
		t.Errorf("b has %s after it was deployed again", got)
	}
	must(f.Rollback(t.Context(), &holdfast.RollbackRequest{Name: "a", Number: 1}))
	f.wantNames(1)
	f.deploy(version(2))
	f.wantNames(2)
	must(f.Rollback(t.Context(), &holdfast.RollbackRequest{Name: "a", Number: 1}))
	f.wantNames(1)
	for _, o := range must(store.Secrets.FindAll(f.store.Root(), store.ByStack("a"))) {
		if names := rules.FormerNames(&o.Spec.Annotations); len(names) > 2 {
			t.Errorf("%s collects names: %v", o.Spec.Annotations.Name, names)
		}
	}

	// The service of b uses version 2, which has a spare name now.
	_, err := f.Remove(t.Context(), &holdfast.RemoveStackRequest{Name: "a"})
	wantError(t, err, errkind.Refused, "", "secret a_key-", "b_web")
	must(f.Remove(t.Context(), &holdfast.RemoveStackRequest{Name: "b"}))
	must(f.Remove(t.Context(), &holdfast.RemoveStackRequest{Name: "a"}))
	if got := f.inventory(); got != "" {
		t.Errorf("left: %s", got)
	}
}

// renamed is what the reply says about a secret and a config that replace others, which get other names.
const renamed = "a_front, created secret a_key, updated secret a_key, created config a_conf, updated config a_conf"

// The reply names removed objects by the names that they had before the deployment, and a retry gets the same reply.
func TestRepliesAboutReplacedObjects(t *testing.T) {
	f := newFixture(t)
	f.deploy(version(1))
	next := version(2)
	next.MaxHistory = 1
	const want = "created config a_conf, created secret a_key, removed config a_conf, removed secret a_key, " +
		"unchanged network a_front, unchanged service a_db, updated service a_web"
	ctx := withRequest(t, "1")
	resp := must(f.Deploy(ctx, next))
	for _, c := range resp.Changes {
		if strings.Contains(c.Name, "-") {
			t.Errorf("the reply has the name %s", c.Name)
		}
	}
	got := strings.Split(format(resp.Changes), ", ")
	slices.Sort(got)
	if got := strings.Join(got, ", "); got != want {
		t.Errorf("got %s", got)
	}
	if again := must(f.Deploy(ctx, next)); !again.Equal(resp) {
		t.Errorf("got %v, want %v", again, resp)
	}

	ctx = withRequest(t, "2")
	resp = must(f.Deploy(ctx, version(3)))
	if got := format(resp.Changes); !strings.HasSuffix(got, renamed) {
		t.Errorf("got %s", got)
	}
	if again := must(f.Deploy(ctx, version(3))); !again.Equal(resp) {
		t.Errorf("got %v, want %v", again, resp)
	}
	// The dry run of a rollback compares the objects that have the same name.
	dry := must(f.Rollback(t.Context(), &holdfast.RollbackRequest{Name: "a", DryRun: true}))
	for _, c := range dry.Changes {
		if c.Name == "a_conf" && (len(c.Fields) != 1 || "data:"+c.Fields[0].Old+">"+c.Fields[0].New != dataOf(3, 2)) {
			t.Errorf("got %v", c)
		}
	}
}

// An object that has the spare name already does not prevent a deployment.
func TestSpareNameInUse(t *testing.T) {
	f := newFixture(t)
	f.deploy(version(1))
	id := f.secret("a_key").ID
	f.data("a_key-" + id[len(id)-12:])
	f.deploy(version(2))
	f.wantNames(2)
	if o := store.Secrets.Get(f.store.Root(), id); short(o.Spec.Annotations.Name) != "a_key" {
		t.Errorf("the old secret is %s", o.Spec.Annotations.Name)
	}
}

// If staged data differs from the deployed one, its object gets the name when it is deployed.
func TestStagedNames(t *testing.T) {
	f := newFixture(t)
	f.deploy(version(1))
	next := version(2)
	staged := must(f.Stage(t.Context(), staging(next)))
	f.wantNames(1)
	next.StagedSecrets, next.StagedConfigs = staged.Secrets, staged.Configs
	f.deploy(version(3)) // somebody else was faster
	f.wantNames(3)
	ctx := withRequest(t, "1")
	resp := must(f.Deploy(ctx, next))
	f.wantNames(2)
	f.wantVersion(2)
	if got := format(resp.Changes); !strings.HasSuffix(got, renamed) {
		t.Errorf("got %s", got)
	}
	if again := must(f.Deploy(ctx, next)); !again.Equal(resp) {
		t.Errorf("got %v, want %v", again, resp)
	}
}

// A renamed object counts toward the size of a transaction, because it is written again. What is too much at once can be
// deployed in parts.
func TestReplaceTooMuch(t *testing.T) {
	f := newFixture(t)
	large := func(contents string) *holdfast.DeployRequest {
		r := &holdfast.DeployRequest{Name: "a"}
		for i := range contents {
			r.Configs = append(r.Configs, api.ConfigSpec{
				Annotations: api.Annotations{Name: "a_" + string(rune('a'+i))}, Data: bytes.Repeat([]byte{contents[i]}, 600_000),
			})
		}
		return r
	}
	f.deploy(large("111111"))
	_, err := f.Deploy(t.Context(), large("222222"))
	wantError(t, err, errkind.Limit, "", "stack a", "4 MiB")
	if hint := errkind.Hint(err); !strings.Contains(hint, "changed secrets and configs") {
		t.Errorf("the hint is %q", hint)
	}
	f.deploy(large("222111"))
	f.deploy(large("222222"))
	must(f.Rollback(t.Context(), &holdfast.RollbackRequest{Name: "a"}))
}
