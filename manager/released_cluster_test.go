package manager

import (
	"bytes"
	"context"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/internal/testsupport/compat"
	"holdfast/internal/wire"
	"holdfast/manager/state"
	"holdfast/manager/state/raft/storage"
	"holdfast/manager/state/store"
)

// These tests open the clusters that scripts/fixtures/write-earlier.sh has left in the middle of something.

func TestReleasedHeldCluster(t *testing.T) {
	forEachFixture(t, "held", func(t *testing.T, f compat.Fixture, dir fixtureDir) {
		stored := replayed(t, dir)
		f.Compare(t, stored.all())
		held, now := stored.store.ClusterFormat(), stored.store.Status().At
		if held >= store.Format {
			t.Fatalf("the fixture has format %d, which is not an old one", held)
		}

		// A manager that leads from its start to its end leaves the format alone.
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		first := dir.launch(t, "manager1", now)
		first.awaitReady(ctx, t)
		checkLoaded(t, first.member.Store, stored)
		first.stop()
		if format := replayed(t, dir).store.ClusterFormat(); format != held {
			t.Fatalf("the format is %d despite the hold, want %d", format, held)
		}

		second := dir.launch(t, "manager1", now)
		second.awaitReady(ctx, t)
		second.releaseHold(t, held)
		noError(t, second.member.Node.WaitFor(ctx, func() bool { return second.member.Store.ClusterFormat() == store.Format }))
		checkEnginesUndisturbed(t, second.fixtureManager, stored)
		second.stop()
		checkWritable(t, dir, replayed(t, dir))
	})
}

// releaseHold checks that the cluster is still held at a format, and lets it go on.
func (m fixtureManager) releaseHold(t *testing.T, held uint32) {
	found, err := m.client.Control().GetCluster(t.Context(), &api.GetClusterRequest{ClusterID: m.member.ClusterID})
	noError(t, err)
	c := found.Cluster
	if !c.Spec.HoldFormat || c.Format != held {
		t.Fatalf("the cluster has format %d, and a hold: %t; want a hold at format %d", c.Format, c.Spec.HoldFormat, held)
	}

	c.Spec.HoldFormat = false
	_, err = m.client.Control().UpdateCluster(t.Context(), &api.UpdateClusterRequest{
		ClusterID: c.ID, ClusterVersion: &c.Meta.Version, Spec: &c.Spec,
	})
	noError(t, err)
}

func TestReleasedStaggeredManagers(t *testing.T) {
	forEachFixture(t, "staggered", func(t *testing.T, f compat.Fixture, root fixtureDir) {
		names := []string{"manager1", "manager2", "manager3"}
		contents := record{}
		var stored []storeDump
		var logs []*storage.State
		for _, name := range names {
			dump, log, _ := fixtureDir(root.file(name)).replay(t)
			contents[name] = dump.all()
			stored, logs = append(stored, dump), append(logs, log)
		}
		f.Compare(t, contents)
		checkStaggered(t, logs)

		// The managers listen on new ports, so one of them is told where the others are.
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		newest := stored[0]
		var managers []launchedManager
		for _, name := range names {
			managers = append(managers, fixtureDir(root.file(name)).launch(t, name, newest.store.Status().At))
		}
		for i := 1; i < len(managers); i++ {
			moved := &holdfast.UpdateMemberRequest{RaftID: logs[i].Identity.RaftID, Addr: managers[i].remote}
			_, err := managers[0].client.Cluster().UpdateMember(ctx, moved)
			noError(t, err)
		}

		for _, m := range managers {
			m.awaitReady(ctx, t)
			noError(t, m.member.Node.WaitFor(ctx, func() bool { return m.member.Store.ClusterFormat() == store.Format }))
			checkLoaded(t, m.member.Store, newest)
		}
		checkRequestsKnown(ctx, t, managers, newest)

		// The manager that was furthest behind takes a write, and nothing happens to the containers.
		managers[2].awaitControllers(t)
		want, got := wantedOnNodes(t, newest.store.Root()), wantedOnNodes(t, managers[2].member.Store.Root())
		if len(want) == 0 || !slices.Equal(got, want) {
			t.Errorf("the engine is to run the tasks %v, and was running %v", got, want)
		}
		checkEqualHashes(ctx, t, managers)
	})
}

// checkStaggered checks that the logs differ in the ways for which the fixture exists.
func checkStaggered(t *testing.T, logs []*storage.State) {
	t.Helper()
	leader, killed, behind := logs[0], logs[1], logs[2]
	if leader.LastIndex() <= killed.LastIndex() || leader.LastIndex() <= leader.HardState.GetCommit() {
		t.Errorf("the leader's log ends at %d, and the second log at %d; want an uncommitted entry", leader.LastIndex(), killed.LastIndex())
	}
	if behind.LastIndex() >= killed.Snapshot.Index {
		t.Errorf("the third log ends at %d; want it to end before the snapshot at %d", behind.LastIndex(), killed.Snapshot.Index)
	}
}

// checkRequestsKnown repeats the requests in a stored history, and checks that the leader carries none of them out again.
func checkRequestsKnown(ctx context.Context, t *testing.T, managers []launchedManager, stored storeDump) {
	t.Helper()
	log, repeated := stored.store.Log(), 0
	for r := range log.Between(log.Floor(), stored.revision) {
		if r.Request.ID == "" {
			continue
		}
		repeated++

		// The history does not keep what a request asked for. So the leader sees another request, and names the first one's revision.
		again := state.WithRequest(ctx, state.Request{ID: r.Request.ID, Digest: []byte("another request")})
		isKnown := func(m launchedManager) bool {
			_, err := m.member.Store.Update(again, func(*store.Tx) error { return nil })
			return err != nil && err.Error() == wire.ReusedID(r.Revision).Error()
		}
		if !slices.ContainsFunc(managers, isKnown) {
			t.Errorf("no manager knows the request %s of revision %d", r.Request.ID, r.Revision)
		}
	}
	if repeated == 0 {
		t.Error("the fixture's history has no request")
	}
}

// checkEqualHashes waits until the managers are at one revision, and compares their states there.
func checkEqualHashes(ctx context.Context, t *testing.T, managers []launchedManager) {
	t.Helper()
	for target := uint64(0); ; {
		var all []store.Status
		for _, m := range managers {
			noError(t, m.member.Node.WaitFor(ctx, func() bool { return m.member.Store.Status().Revision >= target }))
			status := m.member.Store.Status()
			all, target = append(all, status), status.Revision
		}
		if all[0].Revision != target {
			continue
		}

		for _, status := range all {
			if len(status.Hash) == 0 || !bytes.Equal(status.Hash, all[0].Hash) || status.Requests != all[0].Requests {
				t.Errorf("at revision %d, one manager has the hash %x and %d requests, and another has %x and %d",
					target, all[0].Hash, all[0].Requests, status.Hash, status.Requests)
			}
		}
		return
	}
}

// launchedManager is a manager that may still wait for its quorum.
type launchedManager struct {
	fixtureManager
	ready <-chan struct{}
	stop  func() // returns when the manager has ended
}

// launch starts a manager whose clock begins at now. The addresses in its state are loopback ports on which nothing listens.
func (d fixtureDir) launch(t *testing.T, hostname string, now time.Time) launchedManager {
	t.Helper()
	started, ready := time.Now(), make(chan struct{})
	m, err := Open(t.Context(), Config{
		StateDir: d.state(), Control: d.file("control.sock"), Remote: "127.0.0.1:0", Hostname: hostname,
		Logger: slog.New(slog.DiscardHandler),
		Ready:  func(Ready) { close(ready) },
		clock:  func() time.Time { return now.Add(time.Since(started)) },
	})
	noError(t, err)
	at := m.whereServes()

	var group sync.WaitGroup
	ctx, cancel := context.WithCancel(t.Context())
	stop := func() {
		cancel()
		group.Wait()
	}
	t.Cleanup(stop)
	group.Go(func() {
		if err := m.Run(ctx); err != nil {
			t.Errorf("%s: %v", hostname, err)
		}
	})

	c, err := client.New(client.Options{Endpoints: []string{"unix://" + at.Control}})
	noError(t, err)
	t.Cleanup(func() { noError(t, c.Close()) })
	return launchedManager{fixtureManager: fixtureManager{Manager: m, client: c, remote: at.Remote}, ready: ready, stop: stop}
}

func (m launchedManager) awaitReady(ctx context.Context, t *testing.T) {
	t.Helper()
	select {
	case <-m.ready:
	case <-ctx.Done():
		t.Fatalf("%s did not become ready", m.cfg.Hostname)
	}
}
