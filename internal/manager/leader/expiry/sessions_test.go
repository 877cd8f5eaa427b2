package expiry_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/leader/expiry"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

func (f *fixture) join(session string, members int) {
	for i := range members {
		f.write(func(tx *store.Tx) error {
			_, err := store.Resources.Create(tx, &api.Resource{ID: fmt.Sprint(session, i), SessionID: session})
			return err
		})
	}
}

func (f *fixture) wantResources(want int) {
	f.t.Helper()
	synctest.Wait()
	if got := store.Resources.Count(f.Store.Root(), ""); got != want {
		f.t.Errorf("there are %d resources, want %d", got, want)
	}
}

func TestResourcesEndWithTheirSession(t *testing.T) {
	const members = store.MaxOperations + 10
	for name, end := range map[string]func(*fixture){
		"expired": func(*fixture) { time.Sleep(ttl + time.Second) },
		"removed": (*fixture).remove,
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(f *fixture) {
				f.join("a", members)
				for range 4 {
					time.Sleep(ttl / 2)
					if err := f.renew(); err != nil {
						f.t.Fatal(err)
					}
				}
				f.wantResources(members + 1)
				end(f)
				f.wantResources(0)
			})
		})
	}
}

func TestNewLeaderClearsEndedSessions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{Script: storetest.NewLeader(t, "m", store.Options{}).Auto(true), t: t}
		f.create("a")
		f.join("a", 2)
		f.join("gone", 2)
		if _, err := expiry.New(f.Store).Run(t.Context(), leader.Changes{All: true}); err != nil {
			t.Fatal(err)
		}
		f.wantResources(3)
	})
}

func TestRenewalObeysPreconditions(t *testing.T) {
	const resources = holdfast.Kind_KIND_RESOURCE
	exists := &holdfast.Precondition_Exists{Exists: true}
	for name, c := range map[string]struct {
		fence *holdfast.Precondition
		want  errkind.Kind
	}{
		"removed": {&holdfast.Precondition{Kind: resources, ID: "b", Test: exists}, errkind.OutOfSequence},
		"changed": {&holdfast.Precondition{Kind: resources, ID: "a", Test: &holdfast.Precondition_Version{Version: 99}}, errkind.OutOfSequence},
		"by name": {&holdfast.Precondition{Kind: resources, Name: "a", Test: exists}, errkind.Invalid},
		"no test": {&holdfast.Precondition{Kind: resources, ID: "a"}, errkind.Invalid},
		"no kind": {nil, errkind.Invalid},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(f *fixture) {
				time.Sleep(ttl / 2)
				_, err := f.server.Renew(f.t.Context(), &holdfast.RenewRequest{ID: "a", Preconditions: []*holdfast.Precondition{c.fence}})
				if lifetime := f.lifetime(); !errkind.Is(err, c.want) || lifetime != ttl {
					f.t.Errorf("got %v and a lifetime of %v, want %v and %v", err, lifetime, c.want, ttl)
				}
			})
		})
	}
}
