package dispatcher_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/engines/dispatcher"
	"holdfast/internal/manager/leader"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

func (f *fixture) configure(period time.Duration) {
	f.update(func(tx *store.Tx) error {
		c := store.Clusters.Get(tx, cluster).Copy()
		c.Spec.Dispatcher.HeartbeatPeriod = types.DurationProto(period)
		_, err := store.Clusters.Update(tx, c)
		return err
	})
}

// staysReady fails if the node "n" is not READY all the time.
func (f *fixture) staysReady(d time.Duration) {
	f.t.Helper()
	for began := time.Now(); time.Since(began) < d; time.Sleep(time.Second) {
		if state := f.node("n").Status.State; state != api.NodeStatus_READY {
			f.t.Fatalf("the node is %v after %v", state, time.Since(began))
		}
	}
}

// An engine learns of another period only with its next heartbeat.
func TestPeriodChanges(t *testing.T) {
	for name, change := range map[string]func(f *fixture){
		"lowered": func(f *fixture) { f.configure(5 * time.Second) },
		"lowered before an election": func(f *fixture) {
			f.configure(5 * time.Second)
			f.elect()
		},
		"raised while reports are lost": func(f *fixture) {
			f.configure(10 * time.Minute)
			f.loses.Store(true)
			f.staysReady(time.Minute)
			f.loses.Store(false)
			f.staysReady(8 * time.Minute)
			f.configure(5 * time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				f.configure(time.Minute)
				w := f.join("n")
				w.begin()
				go w.beat()
				f.staysReady(3 * time.Second)
				since := f.node("n").Status.Since
				change(f)
				f.staysReady(3 * time.Minute)
				if s := f.node("n").Status; !s.Since.Equal(since) || since == nil {
					t.Errorf("it was READY since %v, and is since %v", since, s.Since)
				}
				w.leave()
				time.Sleep(18 * time.Second)
				n := f.node("n")
				want := api.NodeStatus{State: api.NodeStatus_DOWN, Message: n.Status.Message, Addr: n.Status.Addr}
				want.Since, want.HeartbeatPeriod = n.Meta.UpdatedAt, types.DurationProto(5*time.Second)
				if !n.Status.Equal(&want) {
					t.Errorf("after it has left: %v, want %v", &n.Status, &want)
				}
			})
		})
	}
}

// Silence counts only while the leader listens. In each case, the engine has been silent for 12 seconds.
func TestGracePeriod(t *testing.T) {
	for name, c := range map[string]struct {
		told, pause time.Duration
		newTerm     bool
		want        time.Duration
	}{
		"nothing happens":     {5 * time.Second, 0, false, 3 * time.Second},
		"it leads again":      {5 * time.Second, 0, true, 30 * time.Second},
		"a short pause":       {5 * time.Second, 3 * time.Second, false, 30 * time.Second},
		"a long pause":        {5 * time.Second, time.Hour, false, 30 * time.Second},
		"another period":      {time.Minute, 0, false, 168 * time.Second},
		"that, in a new term": {time.Minute, 0, true, 6 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			f, now := &fixture{t: t, store: storetest.New(t)}, time.Unix(0, 0)
			f.update(func(tx *store.Tx) error { _, err := store.Nodes.Create(tx, &api.Node{ID: "n"}); return err })
			l := &dispatcher.Leader{Store: f.store, Clock: func() time.Time { return now }}
			report := &holdfast.WorkersReport{Nodes: []*holdfast.NodeReport{{NodeID: "n", Period: types.DurationProto(c.told)}}}
			run := func(all bool, limit time.Duration) (took time.Duration) {
				for ; took < limit; all = false {
					again, err := l.Run(t.Context(), leader.Changes{All: all})
					if err != nil {
						t.Fatal(err)
					} else if again == 0 || f.node("n").Status.State == api.NodeStatus_DOWN {
						break
					}
					now, took = now.Add(again), took+again
				}
				return took
			}
			run(true, time.Second)
			if _, err := l.Report(t.Context(), report); err != nil {
				t.Fatal(err)
			}
			run(false, 12*time.Second)
			now = now.Add(c.pause)
			if got := run(c.newTerm, time.Hour); got != c.want {
				t.Errorf("it is DOWN after %v, want %v", got, c.want)
			}
		})
	}
}
