package stackapi_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/handlers/stackapi"
	"holdfast/manager/state/store"
)

// version returns one of several versions of a stack. They differ in a secret, a config and the number of replicas.
func version(n uint64) *holdfast.DeployRequest {
	r := scaled("a", n)
	r.Secrets[0].Data = append([]byte(canary), byte('0'+n))
	r.Configs[0].Data = append([]byte("listen "), byte('0'+n))
	r.Compose = strings.Repeat("#", int(n))
	return r
}

// wantVersion checks which version of the stack is stored.
func (f *fixture) wantVersion(n uint64) {
	f.t.Helper()
	web, want := f.service("a_web").Spec, version(n)
	container := web.Task.GetContainer()
	secret := store.Secrets.Get(f.store.Root(), container.Secrets[0].SecretID)
	config := store.Configs.Get(f.store.Root(), container.Configs[0].ConfigID)
	if web.GetReplicated().Replicas != n || string(secret.GetSpec().Data) != string(want.Secrets[0].Data) ||
		string(config.GetSpec().Data) != string(want.Configs[0].Data) {
		f.t.Errorf("%d replicas, %q, %q; want version %d", web.GetReplicated().Replicas, secret.GetSpec().Data, config.GetSpec().Data, n)
	}
}

func TestRollback(t *testing.T) {
	f := newFixture(t)
	for n := range uint64(3) {
		f.deploy(version(n + 1))
	}
	resp := must(f.Rollback(as(t, "carol", "back"), &holdfast.RollbackRequest{Name: "a"}))
	if resp.Release != 4 || format(resp.Changes) != "unchanged service a_db, updated service a_web, unchanged network a_front, "+
		"updated secret a_key, updated secret a_key, updated config a_conf, updated config a_conf" { // they exchange their names
		t.Errorf("release %d: %s", resp.Release, format(resp.Changes))
	}
	f.wantVersion(2)
	if got := f.history("a"); got != "1 superseded, 2 superseded, 3 superseded, 4 deployed of 2" {
		t.Errorf("got %s", got)
	}
	four := must(f.GetRelease(t.Context(), &holdfast.GetReleaseRequest{Name: "a"}))
	if four.Compose != "##" || four.Release.Actor != "carol" || four.Release.RollbackOf != 2 {
		t.Errorf("got %v", four)
	}
	// The release before a rollback is the one that was deployed then: here 3.
	must(f.Rollback(t.Context(), &holdfast.RollbackRequest{Name: "a"}))
	f.wantVersion(3)
	must(f.Rollback(t.Context(), &holdfast.RollbackRequest{Name: "a", Number: 1}))
	f.wantVersion(1)
	// A rollback to the deployed release changes nothing, and neither does a deployment of the same request.
	revision := f.store.Root().Revision()
	if resp := must(f.Rollback(t.Context(), &holdfast.RollbackRequest{Name: "a", Number: 1})); resp.Release != 6 {
		t.Errorf("release %d", resp.Release)
	}
	f.deploy(version(1))
	if now := f.store.Root().Revision(); now != revision {
		t.Errorf("the revision moved from %d to %d", revision, now)
	}
	dry := must(f.Rollback(t.Context(), &holdfast.RollbackRequest{Name: "a", Number: 3, DryRun: true}))
	if now := f.store.Root().Revision(); now != revision || dry.Release != 7 || dry.Revision != revision {
		t.Errorf("the revision moved from %d to %d: %v", revision, now, dry)
	}
	f.wantVersion(1)
	// A retry gets the reply of the first call.
	ctx := withRequest(t, "1")
	first := must(f.Rollback(ctx, &holdfast.RollbackRequest{Name: "a", Number: 3}))
	f.deploy(version(9))
	if again := must(f.Rollback(ctx, &holdfast.RollbackRequest{Name: "a", Number: 3})); !again.Equal(first) {
		t.Errorf("got %v, want %v", again, first)
	}
	f.wantVersion(9)
}

func TestRollbackRefuses(t *testing.T) {
	f := newFixture(t)
	f.deploy(app("b"))
	_, err := f.Rollback(t.Context(), &holdfast.RollbackRequest{Name: "b"})
	wantError(t, err, errkind.NotFound, "", "stack b", "before release 1")
	f.network("proxy", nil)
	first := version(1)
	first.ExternalNetworks = []string{"proxy"}
	first.Services[1].Task.Networks = []*api.NetworkAttachmentConfig{{Target: "proxy"}}
	f.deploy(first)
	old := f.secret("a_key")
	f.deploy(version(2))
	for _, c := range []struct {
		request *holdfast.RollbackRequest
		kind    errkind.Kind
		field   string
		texts   []string
	}{
		{&holdfast.RollbackRequest{}, errkind.Invalid, "name", []string{"is empty"}},
		{&holdfast.RollbackRequest{Name: "gone"}, errkind.NotFound, "", []string{"stack gone"}},
		{&holdfast.RollbackRequest{Name: "a", Number: 7}, errkind.NotFound, "", []string{"stack a", "release 7"}},
		{&holdfast.RollbackRequest{
			Name: "a", Expect: &holdfast.RollbackRequest_ExpectRelease{ExpectRelease: 1},
		}, errkind.OutOfSequence, "expect_release", []string{"release 2 is already deployed"}},
	} {
		_, err := f.Rollback(t.Context(), c.request)
		wantError(t, err, c.kind, c.field, c.texts...)
	}
	remove := func(do func(tx *store.Tx) error) {
		f.t.Helper()
		f.update(do)
	}
	proxy := must(store.Networks.FindAll(f.store.Root(), store.ByName("proxy")))[0]
	remove(func(tx *store.Tx) error { _, err := store.Networks.Delete(tx, proxy.ID); return err })
	_, err = f.Rollback(t.Context(), &holdfast.RollbackRequest{Name: "a"})
	wantError(t, err, errkind.Refused, "", "service a_db", `"proxy"`, "release 1 cannot be deployed again")
	_, err = f.Rollback(t.Context(), &holdfast.RollbackRequest{Name: "a", Number: 1})
	wantError(t, err, errkind.Refused, "external_networks[0]", `"proxy"`, "release 1 cannot be deployed again")
	f.network("proxy", nil)

	remove(func(tx *store.Tx) error { _, err := store.Secrets.Delete(tx, old.ID); return err })
	_, err = f.Rollback(t.Context(), &holdfast.RollbackRequest{Name: "a"})
	wantError(t, err, errkind.Refused, "spec.task.container.secrets[0].secret_id", "service a_web", old.ID, "release 1")
	_, err = f.Rollback(t.Context(), &holdfast.RollbackRequest{Name: "a", Number: 1})
	wantError(t, err, errkind.Refused, `staged_secrets["a_key"]`, "secret a_key", old.ID+" does not exist", "release 1")
	f.wantVersion(2)
}

// Releases that differ only in their file change nothing.
func TestRollbackSkipsEqualReleases(t *testing.T) {
	for _, areOld := range []bool{true, false} {
		f := withCluster(t)
		f.deploy(version(1))
		for n := range 12 {
			r := version(2)
			r.Compose, r.MaxHistory = strings.Repeat("#", n), 20
			f.deploy(r)
		}
		if areOld {
			f.dropRecords()
		}
		f.rollBack()
		f.wantVersion(1)
	}
}

func TestRemoveWithHistory(t *testing.T) {
	f := newFixture(t)
	f.deploy(version(1))
	f.deploy(version(2))
	ctx := withRequest(t, "1")
	keep := &holdfast.RemoveStackRequest{Name: "a", KeepHistory: true}
	resp := must(f.Remove(ctx, keep))
	if got := format(resp.Changes); got != "removed service a_db, removed service a_web, removed network a_front" {
		t.Errorf("got %s", got)
	}
	if got := f.inventory(); got != "secret a_key, secret a_key, config a_conf, config a_conf" {
		t.Errorf("left: %s", got)
	}
	if got := f.history("a"); got != "1 superseded, 2 uninstalled" {
		t.Errorf("got %s", got)
	}
	if again := must(f.Remove(ctx, keep)); !again.Equal(resp) {
		t.Errorf("got %v, want %v", again, resp)
	}
	if resp := must(f.Remove(t.Context(), keep)); len(resp.Changes) != 0 || resp.Revision != 3 {
		t.Errorf("once more: %v", resp)
	}
	list := must(f.List(t.Context(), &holdfast.ListStacksRequest{})).Stacks
	if len(list) != 1 || list[0].Release.GetStatus() != "uninstalled" || list[0].Services != 0 {
		t.Errorf("got %v", list)
	}
	if r := must(f.GetRelease(t.Context(), &holdfast.GetReleaseRequest{Name: "a"})).Release; r.Number != 2 {
		t.Errorf("got %v", r)
	}
	_, err := f.Rollback(t.Context(), &holdfast.RollbackRequest{Name: "a"})
	wantError(t, err, errkind.Refused, "", "stack a", "no release is deployed")
	_, err = f.Deploy(t.Context(), expect(version(1), 2))
	wantError(t, err, errkind.OutOfSequence, "expect_release", "no release is deployed")
	must(f.Rollback(t.Context(), &holdfast.RollbackRequest{Name: "a", Number: 1}))
	f.wantVersion(1)
	if got := f.history("a"); got != "1 superseded, 2 uninstalled, 3 deployed of 1" {
		t.Errorf("got %s", got)
	}
	// A rollback without a number skips uninstalled releases, so this one finds only release 1.
	_, err = f.Rollback(t.Context(), &holdfast.RollbackRequest{Name: "a"})
	wantError(t, err, errkind.NotFound, "", "a rollback to release 1 would change nothing")

	must(f.Remove(t.Context(), keep))
	resp = must(f.Remove(t.Context(), &holdfast.RemoveStackRequest{Name: "a"}))
	if got := format(resp.Changes); got != "removed secret a_key, removed secret a_key, removed config a_conf, removed config a_conf" {
		t.Errorf("got %s", got)
	}
	if got := f.inventory(); got != "" || f.releases() != 0 {
		t.Errorf("left: %s, and %d releases", got, f.releases())
	}
	_, err = f.Remove(t.Context(), &holdfast.RemoveStackRequest{Name: "a"})
	wantError(t, err, errkind.NotFound, "", "stack a")
	if r := f.deploy(version(1)); r.Release != 1 {
		t.Errorf("the first release is %d", r.Release)
	}
}

func TestGetRelease(t *testing.T) {
	f := newFixture(t)
	first := version(1)
	first.Secrets[0].Templating = &api.Driver{Name: "golang"}
	f.deploy(first)
	key, conf := f.secret("a_key").ID, f.config("a_conf").ID
	f.deploy(version(2))
	resp := must(f.GetRelease(t.Context(), &holdfast.GetReleaseRequest{Name: "a", Number: 1}))
	want := version(1)
	want.Secrets[0].Templating = &api.Driver{Name: "golang"}
	want.Secrets[0].Data, want.Configs[0].Data, want.Compose = nil, nil, ""
	want.Services[0].Task.GetContainer().PullOptions = nil
	want.StagedSecrets, want.StagedConfigs = map[string]string{"a_key": key}, map[string]string{"a_conf": conf}
	if !resp.Request.Equal(want) {
		t.Errorf("got  %v\nwant %v", resp.Request, want)
	}
	if resp.Compose != "#" || resp.Release.Status != "superseded" || resp.Release.Number != 1 {
		t.Errorf("got %v, %q", resp.Release, resp.Compose)
	}
	// The request can be deployed as it is.
	again := f.deploy(resp.Request)
	if again.Release != 3 {
		t.Errorf("release %d", again.Release)
	}
	_, err := f.GetRelease(t.Context(), &holdfast.GetReleaseRequest{Name: "a", Number: 9})
	wantError(t, err, errkind.NotFound, "", "stack a", "release 9")
	_, err = f.GetRelease(t.Context(), &holdfast.GetReleaseRequest{})
	wantError(t, err, errkind.Invalid, "name", "is empty")
}

// A dry run returns the changes that a deployment would make, and writes nothing.
func TestDryRun(t *testing.T) {
	f := newFixture(t)
	first := app("a")
	first.DryRun = true
	resp := f.deploy(first)
	if got := format(resp.Changes); got != created || resp.Release != 1 || resp.Revision != 0 {
		t.Errorf("got %s, release %d at %d", got, resp.Release, resp.Revision)
	}
	for _, c := range resp.Changes {
		if c.ID != "" || c.Kind == holdfast.Kind_KIND_SECRET && c.Name != "a_key" {
			t.Errorf("%v does not exist yet, but the reply has an ID or a random name for it", c)
		}
	}
	if got := f.inventory(); got != "" || f.releases() != 0 {
		t.Errorf("the dry run created %s", got)
	}
	f.deploy(version(1))
	next := version(2)
	next.DryRun = true
	next.Configs[0].Annotations.Labels = map[string]string{"x": "y"}
	next.Services[0].Task.GetContainer().Env = []string{"A=b"}
	resp = f.deploy(next)
	if resp.Release != 2 || resp.Revision != 1 || f.store.Root().Revision() != 1 {
		t.Errorf("release %d at %d", resp.Release, resp.Revision)
	}
	fields := map[string]string{}
	for _, c := range resp.Changes {
		for _, d := range c.Fields {
			fields[short(c.Name)+" "+d.Path] = d.Old + ">" + d.New
			if d.Secret {
				fields[short(c.Name)+" "+d.Path] = "secret"
			}
		}
	}
	for path, want := range map[string]string{
		"a_web spec.replicated.replicas":               `"1">"2"`,
		"a_web spec.task.container.env[A]":             `>"b"`,
		"a_web spec.task.container.secrets[key].data":  "secret",
		"a_web spec.task.container.configs[conf].data": `"` + digest("listen 1") + `">"` + digest("listen 2") + `"`,
	} {
		if fields[path] != want {
			t.Errorf("%s: got %q, want %q", path, fields[path], want)
		}
	}
	for _, name := range []string{"a_key", "a_conf"} { // the old objects would get other names
		if got := fields[name+" spec.annotations.name"]; !strings.HasPrefix(got, `"`+name+`">"`+name+"-") {
			t.Errorf("%s: got %s", name, got)
		}
	}
	if len(fields) != 6 {
		t.Errorf("got %v", fields)
	}
	if strings.Contains(resp.String(), canary) {
		t.Errorf("the data of a secret is in %s", resp)
	}
	f.wantVersion(1)
	// A dry run fails with the errors of the deployment.
	large := app("a")
	large.DryRun = true
	for i := range 10 {
		large.Secrets = append(large.Secrets, api.SecretSpec{
			Annotations: api.Annotations{Name: "a_s" + string(rune('a'+i))}, Data: make([]byte, 500_000),
		})
	}
	_, err := f.Deploy(t.Context(), large)
	wantError(t, err, errkind.Limit, "", "stack a", "4 MiB")
	bad := app("a")
	bad.DryRun = true
	bad.Networks[0].Internal = true
	_, err = f.Deploy(t.Context(), bad)
	wantError(t, err, errkind.Invalid, "networks[0].internal", "network a_front")
}

// A release that exceeds the store's limit is refused.
func TestLargeRelease(t *testing.T) {
	f := newFixture(t)
	r := app("a")
	r.Compose = noise(9 << 20)
	_, err := f.Deploy(t.Context(), r)
	wantError(t, err, errkind.Limit, "", "stack a", "bytes", "1 MiB")
	if e, _ := errors.AsType[*errkind.Error](err); e.Hint == "" || e.Max != "1 MiB" {
		t.Errorf("got %+v", e)
	}
	r.Compose = noise(1 << 20)
	f.deploy(r)
	got := must(f.GetRelease(t.Context(), &holdfast.GetReleaseRequest{Name: "a"})).Compose
	if got != r.Compose {
		t.Errorf("got %d bytes of %d", len(got), len(r.Compose))
	}
	must(f.Remove(t.Context(), &holdfast.RemoveStackRequest{Name: "a"}))
	if n := f.releases(); n != 0 {
		t.Errorf("%d releases are left", n)
	}
}

// interrupted is a store that calls then after the first transaction.
type interrupted struct {
	*store.MemoryStore
	then func()
}

func (s *interrupted) Update(ctx context.Context, fn func(*store.Tx) error) (store.Result, error) {
	result, err := s.MemoryStore.Update(ctx, fn)
	if then := s.then; then != nil {
		s.then = nil
		then()
	}
	return result, err
}

// A rollback decodes its release outside of the transaction. If another release is the target by the time of the next
// transaction, it decodes that one.
func TestRollbackWhileOthersDeploy(t *testing.T) {
	f := newFixture(t)
	f.deploy(version(1))
	f.deploy(version(2))
	c := config(t, f.store)
	c.Store = &interrupted{f.store, func() { f.deploy(version(3)) }}
	resp := must(stackapi.New(c).Rollback(t.Context(), &holdfast.RollbackRequest{Name: "a"}))
	if got := f.history("a"); resp.Release != 4 || got != "1 superseded, 2 superseded, 3 superseded, 4 deployed of 2" {
		t.Errorf("release %d: %s", resp.Release, got)
	}
	f.wantVersion(2)
}

// A retry gets the first reply, even if the source of the rollback was removed.
func TestRollbackReplaysWithoutItsSource(t *testing.T) {
	f := newFixture(t)
	f.deploy(version(1))
	f.deploy(version(2))
	ctx, back := withRequest(t, "1"), &holdfast.RollbackRequest{Name: "a", Number: 1, MaxHistory: 1}
	first := must(f.Rollback(ctx, back))
	if got := f.history("a"); got != "3 deployed of 1" {
		t.Errorf("got %s", got)
	}
	if again := must(f.Rollback(ctx, back)); !again.Equal(first) {
		t.Errorf("got %v, want %v", again, first)
	}
}
