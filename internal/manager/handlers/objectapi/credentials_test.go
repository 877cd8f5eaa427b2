package objectapi_test

import (
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/manager/state/store"
)

// No reply has the credentials for registries that services and tasks have.
func TestCredentialsAreNotReturned(t *testing.T) {
	f, g := newFixture(t), &guard{t: t}
	web := service("web")
	web.Spec.Task.GetContainer().PullOptions = &api.ContainerSpec_PullOptions{RegistryAuth: canary + "1"}
	made := f.txn(create(web), create(service("plain")))
	g.check(made, nil)
	web = made.Objects[0].GetService().Copy()
	made = f.txn(create(task(web, 1)))
	g.check(made, nil)
	web.Spec.Task.GetContainer().PullOptions = &api.ContainerSpec_PullOptions{RegistryAuth: canary + "2"}
	g.check(f.txn(updateSpec(web)), nil)
	if s := store.Services.Get(f.store.Root(), web.ID); s.Spec.Task.GetContainer().PullOptions.RegistryAuth != canary+"2" {
		t.Fatal("the store has no credentials")
	}
	for kind, id := range map[holdfast.Kind]string{holdfast.Kind_KIND_SERVICE: web.ID, holdfast.Kind_KIND_TASK: made.Objects[0].GetTask().ID} {
		for revision := uint64(2); revision <= 3; revision++ {
			then := f.at(revision)
			read, err := then.Read(t.Context(), &holdfast.ReadRequest{Operations: []*holdfast.ReadOperation{getting(kind, id, ""), listing(&holdfast.ListRequest{Kind: kind})}})
			g.check(read, err)
			for _, by := range []holdfast.Sort{holdfast.Sort_SORT_ID, holdfast.Sort_SORT_NAME} {
				got := &stream{ctx: t.Context()}
				if err := then.Scan(&holdfast.ListRequest{Kind: kind, Sort: by}, got); err != nil {
					t.Fatal(err)
				}
				g.check(got.sent[0], nil)
			}
		}
		history, err := f.History(t.Context(), &holdfast.HistoryRequest{Kind: kind, ID: id, Fields: true})
		g.check(history, err)
		diff, err := f.Diff(t.Context(), &holdfast.DiffRequest{Kind: kind, From: 1, To: 3})
		g.check(diff, err)
		if kind == holdfast.Kind_KIND_SERVICE && !strings.Contains(diff.String(), "registryAuth") {
			t.Errorf("the change of the credentials is not reported: %v", diff)
		}
	}
}
