package stackapi_test

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/state/store"
)

// Objects that other services use are not removed. For a network, the deployment fails and names the users. Secrets
// and configs are kept.
func TestDeployKeepsWhatOthersUse(t *testing.T) {
	f := newFixture(t)
	f.deploy(app("a"))
	key, conf := f.secret("a_key"), f.config("a_conf")
	f.deploy(borrower())
	before := f.store.Root().Revision()
	r := app("a")
	r.Networks, r.Services[0].Task.Networks = nil, nil
	_, err := f.Deploy(t.Context(), r)
	wantError(t, err, errkind.Refused, "", "network a_front", "b_web")
	for _, keep := range []bool{false, true} {
		_, err = f.Remove(t.Context(), &holdfast.RemoveStackRequest{Name: "a", KeepHistory: keep})
		if keep { // the release keeps secrets and configs, but not the network
			wantError(t, err, errkind.Refused, "", "a_front", "b_web")
		} else {
			wantError(t, err, errkind.Refused, "", "a_key", "b_web")
		}
	}
	if got := f.store.Root().Revision(); got != before {
		t.Errorf("the revision moved from %d to %d", before, got)
	}
	bare := app("a")
	bare.MaxHistory, bare.Secrets, bare.Configs = 1, nil, nil
	bare.Services[0].Task.GetContainer().Secrets, bare.Services[0].Task.GetContainer().Configs = nil, nil
	if got := format(f.deploy(bare).Changes); got != "unchanged service a_db, updated service a_web, unchanged network a_front" {
		t.Errorf("got %s", got)
	}
	if f.secret("a_key").ID != key.ID || f.config("a_conf").ID != conf.ID {
		t.Error("objects that b uses were removed")
	}
}

// Tasks of the stack's own services do not prevent the removal of a network, because they can only end after their
// services change. Other tasks do.
func TestTasksInARemovedNetwork(t *testing.T) {
	without := app("a")
	without.Networks, without.Services[0].Task.Networks = nil, nil
	t.Run("of the stack", func(t *testing.T) {
		f := newFixture(t)
		f.deploy(app("a"))
		f.task(f.service("a_web"))
		if got := format(f.deploy(without).Changes); !strings.Contains(got, "removed network a_front") {
			t.Errorf("got %s", got)
		}
	})
	t.Run("of others", func(t *testing.T) {
		f := newFixture(t)
		f.deploy(app("a"))
		f.task(f.service("a_web"))
		f.update(func(tx *store.Tx) error { // a task without a service
			web := f.service("a_web")
			_, err := store.Tasks.Create(tx, &api.Task{
				Annotations: api.Annotations{Name: "leftover"}, Spec: web.Spec.Task, DesiredState: api.TaskState_RUNNING,
			})
			return err
		})
		_, err := f.Deploy(t.Context(), without)
		wantError(t, err, errkind.Refused, "", "network a_front", "leftover")
		if strings.Contains(err.Error(), "a_web") {
			t.Errorf("%v: names a task of the stack itself", err)
		}
		_, err = f.Remove(t.Context(), &holdfast.RemoveStackRequest{Name: "a"})
		wantError(t, err, errkind.Refused, "", "network a_front", "leftover")
		f.update(func(tx *store.Tx) error {
			all := must(store.Tasks.FindAll(tx, store.ByName("leftover")))
			ended := all[0].Copy()
			ended.Status.State = api.TaskState_COMPLETE
			_, err := store.Tasks.Update(tx, ended)
			return err
		})
		f.deploy(without)
	})
}

// An error with many causes names some of them, and the number of the others.
func TestErrorsWithManyCauses(t *testing.T) {
	f := newFixture(t)
	r := app("a")
	for i := range 40 {
		r.ExternalNetworks = append(r.ExternalNetworks, fmt.Sprint("gone", i))
	}
	_, err := f.Deploy(t.Context(), r)
	wantError(t, err, errkind.Invalid, "external_networks[0]", `"gone0"`, `"gone31"`, "and 8 more")

	f.deploy(app("a"))
	spec := f.service("a_web").Spec.Task
	f.update(func(tx *store.Tx) error {
		for i := range 8 {
			_, err := store.Tasks.Create(tx, &api.Task{Annotations: api.Annotations{Name: fmt.Sprint("t", i)}, Spec: spec})
			if err != nil {
				return err
			}
		}
		return nil
	})
	_, err = f.Remove(t.Context(), &holdfast.RemoveStackRequest{Name: "a"})
	wantError(t, err, errkind.Refused, "", "network a_front", "and 3 more")
}
