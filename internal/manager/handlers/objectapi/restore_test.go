package objectapi_test

import (
	"slices"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/manager/state/store"
)

func restore(kind holdfast.Kind, id string, number uint64) *holdfast.Operation {
	return &holdfast.Operation{Op: &holdfast.Operation_Restore{Restore: &holdfast.Restore{Kind: kind, ID: id, Number: number}}}
}

func rollback(id string, number uint64) *holdfast.Operation {
	o := restore(holdfast.Kind_KIND_SERVICE, id, number)
	o.GetRestore().Rollback = true
	return o
}

// Removed objects come back as they were, with their IDs, even if the change log has forgotten them.
func TestRestoreRemoved(t *testing.T) {
	f, s := newLog(t)
	made := f.txn(create(network("net")), create(secret("key", "the data")), create(&api.Config{Spec: api.ConfigSpec{Annotations: api.Annotations{Name: "conf"}, Data: []byte("x")}})).Objects
	web := service("web")
	web.Spec.Task.GetContainer().Secrets = []*api.SecretReference{{
		SecretID: made[1].GetSecret().ID, SecretName: "key", Target: &api.SecretReference_File{File: &api.FileTarget{Name: "key"}},
	}}
	made = append(made, f.txn(create(web)).Objects...)
	slices.Reverse(made) // the service first, since it uses the secret
	var removed, restored []*holdfast.Operation
	var before []kinds.Object
	for _, o := range made {
		k := store.KindOf(o.Value())
		removed = append(removed, remove(k.Number, o.Value().GetID()))
		restored = slices.Insert(restored, 0, restore(k.Number, o.Value().GetID(), 0))
		before = slices.Insert(before, 0, store.TableOf(k.Number).Get(f.store.Root(), o.Value().GetID()))
	}
	f.txn(removed...)
	compact(t, s, 0)
	resp := f.txn(restored...)
	if strings.Contains(resp.String(), "the data") {
		t.Errorf("it shows the secret: %v", resp)
	}
	for _, was := range before {
		table := store.TableOf(store.KindOf(was).Number)
		now := table.Get(f.store.Root(), was.GetID())
		if now == nil || !now.SameSpec(was) {
			t.Errorf("%s: %v\nwant %v", table.Noun(), now, was)
			continue
		}
		if meta := now.GetMeta(); meta.Generation != 2 {
			t.Errorf("%s: generation %d", table.Noun(), meta.Generation)
		}
	}
}

func TestRestoreVersions(t *testing.T) {
	f := newFixture(t)
	web := f.txn(create(service("web"))).Objects[0]
	id := web.GetService().ID
	for _, label := range []string{"two", "three", "four"} {
		web = f.txn(updateSpec(labelled(web, label))).Objects[0]
	}
	for _, c := range []struct {
		name   string
		do     *holdfast.Operation
		label  string
		number uint64
		state  api.UpdateStatus_UpdateState
	}{
		{"a version", restore(holdfast.Kind_KIND_SERVICE, id, 2), "two", 5, api.UpdateStatus_UNKNOWN},
		{"the one before", restore(holdfast.Kind_KIND_SERVICE, id, 0), "four", 6, api.UpdateStatus_UNKNOWN},
		{"roll back to a version", rollback(id, 1), "", 7, api.UpdateStatus_ROLLBACK_STARTED},
		{"roll back", rollback(id, 0), "four", 8, api.UpdateStatus_ROLLBACK_STARTED},
		{"roll back again", rollback(id, 0), "", 9, api.UpdateStatus_ROLLBACK_STARTED},
	} {
		now := f.txn(c.do).Objects[0].GetService()
		if now.Spec.Annotations.Labels["l"] != c.label || now.Meta.Generation != c.number || now.UpdateStatus.GetState() != c.state || now.ID != id {
			t.Errorf("%s: %v", c.name, now)
		}
	}
}

func TestRestoreRefuses(t *testing.T) {
	f := newFixture(t)
	made := f.txn(create(secret("key", "x")), create(network("net"))).Objects
	key := made[0].GetSecret().ID
	web := service("web")
	web.Spec.Task.GetContainer().Secrets = []*api.SecretReference{{
		SecretID: key, SecretName: "key", Target: &api.SecretReference_File{File: &api.FileTarget{Name: "key"}},
	}}
	using := f.txn(create(web)).Objects[0].GetService().ID
	f.txn(remove(holdfast.Kind_KIND_SERVICE, using))
	purge := remove(holdfast.Kind_KIND_SECRET, key)
	purge.GetRemove().Purge = true
	f.txn(purge)
	const services = holdfast.Kind_KIND_SERVICE
	for name, c := range map[string]struct {
		do   *holdfast.Operation
		kind errkind.Kind
		text string
	}{
		"a purged secret":              {restore(holdfast.Kind_KIND_SECRET, key, 0), errkind.NotFound, "no version of it is kept"},
		"a service without its secret": {restore(services, using, 0), errkind.Invalid, "key"},
		"a service that never was":     {restore(services, "nobody", 0), errkind.NotFound, "nobody"},
		"a version that never was":     {restore(services, using, 9), errkind.NotFound, "no version 9"},
		"the present version": {
			restore(holdfast.Kind_KIND_NETWORK, made[1].GetNetwork().ID, 1), errkind.Refused,
			"already the current version",
		},
		"a task":                      {restore(holdfast.Kind_KIND_TASK, "t", 0), errkind.Invalid, "tasks have no versions"},
		"roll back a removed service": {rollback(using, 0), errkind.NotFound, "removed"},
		"without a kind":              {restore(0, using, 0), errkind.Invalid, "kind"},
		"without an ID":               {restore(services, "", 0), errkind.Invalid, "id"},
	} {
		_, err := f.Txn(t.Context(), &holdfast.TxnRequest{Operations: []*holdfast.Operation{c.do}})
		if !errkind.Is(err, c.kind) || !strings.Contains(err.Error(), c.text) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A change during an unfinished update belongs to that update, so a rollback takes back both.
func TestRollbackTakesBackTheWholeUpdate(t *testing.T) {
	f := newFixture(t)
	web := f.txn(create(service("web"))).Objects[0].GetService()
	web.Spec.Task.GetContainer().Image = "busybox:2"
	web = f.txn(updateSpec(web)).Objects[0].GetService()
	web.UpdateStatus = &api.UpdateStatus{State: api.UpdateStatus_PAUSED, Message: progress.UpdatePausedByUser}
	f.txn(updateSpec(labelled(f.txn(update(web)).Objects[0], "paused")))
	if got := f.txn(rollback(web.ID, 0)).Objects[0].GetService().Spec.Task.GetContainer().Image; got != "busybox:1" {
		t.Errorf("after the rollback, the image is %s", got)
	}
}

// A service is removed while its canaries are held. It comes back with the spec that its other tasks had, unless the request names the
// version, and its history still says that the canaries were never promoted.
func TestRestoreKeepsWhatIsKnownOfVersions(t *testing.T) {
	for number, want := range map[uint64]string{0: "busybox:1", 2: "busybox:2"} {
		f := withKinds(t)
		web := service("web")
		web.Spec.Update = &api.UpdateConfig{Canary: 1}
		web = f.txn(create(web)).Objects[0].GetService()
		first := web.Spec.Task.Copy()
		web.Spec.Task.GetContainer().Image = "busybox:2"
		web = f.txn(updateSpec(web)).Objects[0].GetService()
		f.write(func(tx *store.Tx) error {
			held := store.Services.Get(tx, web.ID).Copy()
			held.RolledOut, held.UpdateStatus = &api.RolledOut{Task: first}, &api.UpdateStatus{State: api.UpdateStatus_PAUSED}
			_, err := store.Services.Update(tx, held)
			return err
		})
		f.txn(remove(holdfast.Kind_KIND_SERVICE, web.ID))
		again := f.txn(restore(holdfast.Kind_KIND_SERVICE, web.ID, number)).Objects[0].GetService()
		if got := again.Spec.Task.GetContainer().Image; got != want {
			t.Errorf("version %d: the image is %s, want %s", number, got, want)
		}
		if records := again.VersionRecords; len(records) == 0 || !records[len(records)-1].NeverPromoted {
			t.Errorf("version %d: the records are %v", number, records)
		}
	}
}
