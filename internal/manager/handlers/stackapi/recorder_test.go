package stackapi_test

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/handlers/stackapi"
	"holdfast/internal/manager/leader"
	"holdfast/internal/wire"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// Changes through Docker's API become one release once they have ended, also under the next leader. Others do not.
func TestRecorder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newSwarm(t, false, false)
		lead := func() (end func()) {
			ctx, cancel := context.WithCancel(t.Context())
			go leader.Run(ctx, f.store, slog.New(slog.DiscardHandler), &stackapi.Recorder{Store: f.store, Clock: time.Now})
			return cancel
		}
		change := func(image string, request state.Request) {
			s := f.service("shop_web").Copy()
			s.Spec.Task.GetContainer().Image = image
			must(f.store.Update(state.WithRequest(t.Context(), request), func(tx *store.Tx) error {
				_, err := store.Services.Update(tx, s)
				return err
			}))
		}
		after := func(d time.Duration, want int) {
			t.Helper()
			time.Sleep(d)
			if got := must(f.History(t.Context(), &holdfast.StackHistoryRequest{Name: "shop"})).Releases; len(got) != want {
				t.Fatalf("there are %d releases, want %d", len(got), want)
			}
		}
		end := lead()
		f.deploy(shop(set{"web": "app:1"}))
		f.update(func(tx *store.Tx) error {
			_, err := store.Secrets.Create(tx, &api.Secret{Spec: api.SecretSpec{
				Annotations: api.Annotations{Name: "shop_unused", Labels: map[string]string{store.StackLabel: "shop"}}, Data: []byte(canary),
			}})
			return err
		})
		docker := state.Request{Origin: holdfast.Origin_ORIGIN_DOCKER}
		change("app:2", state.Request{Origin: holdfast.Origin_ORIGIN_GRPC, Message: wire.ThroughDocker})
		after(time.Minute, 1)
		change("app:3", docker)
		after(4*time.Second, 1)
		change("app:4", docker)
		after(4*time.Second, 1)
		after(2*time.Second, 2)
		if store.Secrets.Count(f.store.Root(), "") != 1 {
			t.Error("recording a release has removed a secret")
		}

		change("app:5", state.Request{Message: wire.ThroughDocker}) // as older managers wrote it
		end()
		defer lead()()
		after(time.Minute, 3)

		change("app:6", docker)
		f.deploy(shop(set{"web": "app:7"}))
		change("app:8", state.Request{})
		after(time.Minute, 4)
	})
}
