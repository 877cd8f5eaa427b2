package manager_test

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/clusterstate"
	"holdfast/internal/testsupport/prereq"
	"holdfast/manager"
	"holdfast/manager/state/store"
)

// steppedClock is the machine's clock with an offset.
type steppedClock struct{ offset atomic.Int64 }

func (c *steppedClock) now() time.Time {
	return time.Now().Round(0).Add(time.Duration(c.offset.Load()))
}

func (c *steppedClock) set(offset time.Duration) { c.offset.Store(int64(offset)) }

// clockView is what the cluster's status says.
type clockView struct {
	leader    int // position in the group, or -1
	reachable int
	problems  string
}

func (g *group) viewClocks(through grpc.ClientConnInterface) clockView {
	ctx, cancel := context.WithTimeout(g.t.Context(), 3*time.Second)
	defer cancel()
	status, _ := holdfast.NewClusterClient(through).Status(ctx, &holdfast.StatusRequest{}) // it fails during an election
	v := clockView{leader: -1}
	for _, m := range status.GetMembers() {
		if v.problems += clusterstate.ClockProblemOf(m); m.Reachable {
			v.reachable++
		}
		if m.Leader {
			v.leader = slices.IndexFunc(g.running, func(r *manager.Running) bool { return r.NodeID == m.NodeID })
		}
	}
	return v
}

func TestLeaderWithWrongClockHandsOver(t *testing.T) {
	prereq.Long(t)
	// A manager whose clock is a year ahead takes all certificates for expired, so the others cannot reach it, and learn nothing of its clock.
	for offset, words := range map[time.Duration]string{2 * time.Hour: "ahead of", -20 * time.Minute: "behind", 365 * 24 * time.Hour: ""} {
		t.Run(offset.String(), func(t *testing.T) {
			g := newGroup(t)
			var clocks [3]steppedClock
			for i := range clocks {
				g.stop(i)
				g.configs[i] = manager.WithClock(g.configs[i], clocks[i].now)
			}
			g.start(0, 1, 2)
			var v clockView
			conn := g.conn(0)
			isWell := func() bool {
				v = g.viewClocks(conn)
				return v.leader >= 0 && v.reachable == 3 && v.problems == ""
			}
			eventually(t, isWell)
			wrong := v.leader
			conn = g.conn((wrong + 1) % 3)
			clocks[wrong].set(offset)
			eventually(t, func() bool {
				v = g.viewClocks(conn)
				return v.leader >= 0 && v.leader != wrong && strings.Contains(v.problems, words)
			})
			clocks[wrong].set(0)
			eventually(t, isWell)
		})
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

// Managers that start with right clocks correct what was stored with wrong ones, as after an upgrade.
func TestTimesInTheFutureAreCorrected(t *testing.T) {
	prereq.Long(t)
	g := newGroup(t)
	restart := func(offset time.Duration) api.ControlClient {
		for i := range g.configs {
			g.stop(i)
			g.configs[i] = manager.WithClock(g.configs[i], func() time.Time { return time.Now().Add(offset) })
		}
		g.start(0, 1, 2)
		return api.NewControlClient(g.conn(0))
	}
	created, err := restart(2*time.Hour).CreateService(t.Context(), &api.CreateServiceRequest{Spec: serviceSpec("web")})
	if err != nil {
		t.Fatal(err)
	}
	control := restart(0)
	eventually(t, func() bool {
		r, err := control.GetService(t.Context(), &api.GetServiceRequest{ServiceID: created.Service.ID})
		return err == nil && store.Time(r.Service.Meta.CreatedAt).Before(time.Now()) && r.Service.Meta.Generation == 1
	})
}
