package managerengine

import (
	"cmp"
	"context"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/ca"
	"holdfast/internal/manager/server/call"
	"holdfast/manager/state/store"
)

func TestAutolockWaitsForEngines(t *testing.T) {
	for _, stuck := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			f := newFed(t)
			f.lead(1)
			f.settles(1, 0)
			f.create("second") // the feed pauses after it
			synctest.Wait()
			f.engine.with(func() { f.engine.stuck = stuck })
			lock := func(unshown *api.UnshownUnlockKey) {
				f.write(func(tx *store.Tx) {
					c := store.Clusters.Get(tx, clusterID).Copy()
					c.Spec.EncryptionConfig.AutoLockManagers, c.UnlockKeys = true, []*api.EncryptionKey{{Key: []byte("key")}}
					c.UnshownUnlockKey = unshown
					must(store.Clusters.Update(tx, c))
				})
			}
			lock(&api.UnshownUnlockKey{})
			time.Sleep(time.Second)
			if len(must(f.engine.cluster(t.Context())).UnlockKeys) > 0 {
				t.Error("an engine has a key that nobody has seen")
			}
			confirm := func(context.Context, any) (any, error) {
				lock(nil)
				return &holdfast.ConfirmUnlockKeyResponse{}, nil
			}
			began := time.Now()
			must(Calls{Store: f.loop.Store, ClusterID: clusterID, Feeder: f.feeder}.
				Unary(t.Context(), &holdfast.ConfirmUnlockKeyRequest{}, nil, confirm))
			hasKey := len(must(f.engine.cluster(t.Context())).UnlockKeys) == 1
			if took := time.Since(began); hasKey == stuck || took > answerTimeout+time.Second {
				t.Errorf("after %v, an engine has the key: %v; it is stuck: %v", took, hasKey, stuck)
			}
		})
	}
}

func TestEnginesGetTheKeyThatIsBeingShown(t *testing.T) {
	for name, c := range map[string]struct {
		former  string // the key in force
		through ca.Role
		hasLeft bool   // nobody waits for the reply
		then    string // the key that replaces the new one before that is confirmed
		want    string
	}{
		"autolock is turned on":     {through: call.ManagerEngine, want: "new"},
		"the key is rotated":        {through: call.ManagerEngine, former: "old", want: "new"},
		"the client will confirm":   {through: ca.Admin, former: "old", want: "old"},
		"the caller has left":       {through: call.ManagerEngine, hasLeft: true},
		"an unseen key replaces it": {through: call.ManagerEngine, former: "old", then: "unseen", want: "old"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFed(t)
				f.lead(1)
				f.settles(1, 0)
				f.renewKey("new", c.former)

				ctx, leave := context.WithCancel(call.WithCaller(t.Context(), call.Caller{Identity: ca.Identity{Role: c.through}}))
				defer leave()
				if c.hasLeft {
					leave()
				}
				f.feeder.Showing(ctx, []byte("new"))
				if c.then != "" || c.hasLeft {
					f.renewKey(cmp.Or(c.then, "new"), c.former)
				}
				if got := f.engineKey(); got != c.want {
					t.Errorf("the engine has the key %q, want %q", got, c.want)
				}

				// The CA answers an engine that asks for itself with the key in force.
				ctx = call.WithCaller(t.Context(), call.Caller{Identity: ca.Identity{Role: call.ManagerEngine}})
				reply := &api.GetUnlockKeyResponse{UnlockKey: []byte(c.former)}
				must(f.calls().Unary(ctx, &api.GetUnlockKeyRequest{}, nil, func(context.Context, any) (any, error) { return reply, nil }))
				if string(reply.UnlockKey) != c.want {
					t.Errorf("with its next certificate, the engine gets the key %q, want %q", reply.UnlockKey, c.want)
				}
			})
		})
	}
}

// A manager confirms the key that it has shown, so the client's own confirmation often changes nothing.
func TestSecondConfirmationWaitsForEngines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFed(t)
		f.lead(1)
		f.settles(1, 0)
		f.renewKey("new", "")
		f.create("second") // the feed pauses after it
		synctest.Wait()
		f.write(func(tx *store.Tx) {
			c := store.Clusters.Get(tx, clusterID).Copy()
			c.UnshownUnlockKey = nil
			must(store.Clusters.Update(tx, c))
		})

		must(f.calls().Unary(t.Context(), &holdfast.ConfirmUnlockKeyRequest{}, nil, func(context.Context, any) (any, error) {
			return &holdfast.ConfirmUnlockKeyResponse{}, nil
		}))
		if got := f.engineKey(); got != "new" {
			t.Errorf("the engine has the key %q", got)
		}
	})
}

func (f *fed) calls() Calls {
	return Calls{Store: f.loop.Store, ClusterID: clusterID, Feeder: f.feeder}
}

// renewKey gives the cluster an unlock key that nobody has seen, and lets the feed pass the change on.
func (f *fed) renewKey(key, former string) {
	f.write(func(tx *store.Tx) {
		c := store.Clusters.Get(tx, clusterID).Copy()
		c.Spec.EncryptionConfig.AutoLockManagers = true
		c.UnlockKeys = append([]*api.EncryptionKey{{Key: []byte(key)}}, c.UnlockKeys...)
		c.UnshownUnlockKey = &api.UnshownUnlockKey{Former: []byte(former)}
		must(store.Clusters.Update(tx, c))
	})
	time.Sleep(time.Second)
}

// engineKey returns the unlock key in the engine's store, or "".
func (f *fed) engineKey() string {
	if keys := must(f.engine.cluster(f.t.Context())).UnlockKeys; len(keys) > 0 {
		return string(keys[0].Key)
	}
	return ""
}
