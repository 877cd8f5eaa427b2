package manager_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/credentials/insecure"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/clocktext"
	"holdfast/manager"
	"holdfast/manager/state/store"
)

// steppedClock is the machine's clock with an offset.
type steppedClock struct{ offset atomic.Int64 }

func (c *steppedClock) now() time.Time {
	return time.Now().Round(0).Add(time.Duration(c.offset.Load()))
}

func (c *steppedClock) set(offset time.Duration) { c.offset.Store(int64(offset)) }

// leaderAndClocks returns the position of the leader in a group, and what the status says about clocks.
func (g *group) leaderAndClocks() (leader int, problems string) {
	status, err := holdfast.NewClusterClient(g.conn(0)).Status(g.t.Context(), &holdfast.StatusRequest{})
	leader = -1
	for _, m := range status.GetMembers() {
		problems += clocktext.OfMember(m)
		for i, r := range g.running {
			if err == nil && m.Leader && m.NodeID == r.NodeID {
				leader = i
			}
		}
	}
	return leader, problems
}

func TestLeaderWithWrongClockHandsOver(t *testing.T) {
	g := newGroup(t)
	var clocks [3]steppedClock
	for i := range clocks {
		g.stop(i)
		g.configs[i] = manager.WithClock(g.configs[i], clocks[i].now)
	}
	g.start(0, 1, 2)
	for offset, words := range map[time.Duration]string{2 * time.Hour: "ahead of", -20 * time.Minute: "behind"} {
		var wrong int
		eventually(t, func() bool {
			var problems string
			wrong, problems = g.leaderAndClocks()
			return wrong >= 0 && problems == ""
		})
		clocks[wrong].set(offset)
		eventually(t, func() bool {
			leader, problems := g.leaderAndClocks()
			return leader >= 0 && leader != wrong && strings.Contains(problems, words)
		})
		clocks[wrong].set(0)
	}
}

func TestOneWriteWithWrongClock(t *testing.T) {
	t.Parallel()
	var clock steppedClock
	m, err := manager.Start(t.Context(), manager.WithClock(manager.Config{StateDir: t.TempDir()}, clock.now))
	if err != nil {
		t.Fatal(err)
	}
	defer m.Stop() //nolint:errcheck // Stop is checked elsewhere
	conn := dial(t, "unix://"+m.Control, insecure.NewCredentials())
	control, objects := api.NewControlClient(conn), holdfast.NewObjectsClient(conn)
	create := func(name string) *api.Service {
		r, err := control.CreateService(t.Context(), &api.CreateServiceRequest{Spec: serviceSpec(name)})
		if err != nil {
			t.Fatal(err)
		}
		return r.Service
	}
	removed := create("removed")
	if _, err := control.RemoveService(t.Context(), &api.RemoveServiceRequest{ServiceID: removed.ID}); err != nil {
		t.Fatal(err)
	}
	const month = 30 * 24 * time.Hour
	clock.set(month + time.Hour) // longer than the history of removed objects lasts
	create("early")
	clock.set(0)
	later := create("later")

	if at := store.Time(later.Meta.CreatedAt); at.After(time.Now()) {
		t.Errorf("a write after the correction has the time %v", at)
	}
	compact := &holdfast.CompactRequest{Revision: later.Meta.Version.Index - 1}
	if _, err := holdfast.NewClusterClient(conn).Compact(t.Context(), compact); err != nil {
		t.Fatal(err)
	}
	history, err := objects.History(t.Context(), &holdfast.HistoryRequest{Kind: holdfast.Kind_KIND_SERVICE, ID: removed.ID})
	if err != nil || len(history.Versions) == 0 {
		t.Errorf("the history of a removed service is %v, %v", history, err)
	}

	clock.set(2 * time.Hour)
	clusters, err := control.ListClusters(t.Context(), &api.ListClustersRequest{})
	if err != nil {
		t.Fatal(err)
	}
	c := clusters.Clusters[0]
	c.Spec.CAConfig.ForceRotate++
	_, err = control.UpdateCluster(t.Context(), &api.UpdateClusterRequest{ClusterID: c.ID, ClusterVersion: &c.Meta.Version, Spec: &c.Spec})
	if !errkind.Is(errkind.FromStatus(err), errkind.Refused) {
		t.Errorf("a root rotation with a wrong clock: %v", err)
	}
}

// A manager that starts with a right clock corrects what was stored with a wrong one, as after an upgrade.
func TestTimesInTheFutureAreCorrected(t *testing.T) {
	t.Parallel()
	cfg := manager.Config{StateDir: t.TempDir()}
	var created *api.Service
	for _, offset := range []time.Duration{0, 2 * time.Hour, 0} {
		m, err := manager.Start(t.Context(), manager.WithClock(cfg, func() time.Time { return time.Now().Add(offset) }))
		if err != nil {
			t.Fatal(err)
		}
		control := api.NewControlClient(dial(t, "unix://"+m.Control, insecure.NewCredentials()))
		if offset != 0 {
			r, err := control.CreateService(t.Context(), &api.CreateServiceRequest{Spec: serviceSpec("web")})
			if err != nil {
				t.Fatal(err)
			}
			created = r.Service
		} else if created != nil {
			eventually(t, func() bool {
				r, err := control.GetService(t.Context(), &api.GetServiceRequest{ServiceID: created.ID})
				return err == nil && store.Time(r.Service.Meta.CreatedAt).Before(time.Now()) && r.Service.Meta.Generation == 1
			})
		}
		if err := m.Stop(); err != nil {
			t.Fatal(err)
		}
	}
}
