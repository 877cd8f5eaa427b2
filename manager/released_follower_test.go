package manager

import (
	"crypto/sha256"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"holdfast/api"
	"holdfast/internal/manager/member/statedir"
	"holdfast/internal/manager/swarm/follow"
	"holdfast/internal/manager/swarm/follow/member"
	"holdfast/internal/manager/swarm/mirror"
	"holdfast/internal/testsupport/compat"
	"holdfast/manager/state/raft/storage"
	"holdfast/manager/state/store"
)

// The followers of release 0.2.0 had a vote in the swarm, and a copy of its Raft log.
func TestReleasedFollowerDirectory(t *testing.T) {
	forEachFixture(t, "follower", func(t *testing.T, f compat.Fixture, dir fixtureDir) {
		stored, _, keys := dir.replay(t)
		contents := stored.all()
		atTime(t, stored.store.Status().At, func(t *testing.T) {
			contents["swarm"] = describeVoter(t, statedir.Swarm(dir.state()), keys)
		})
		f.Compare(t, contents)
		checkImports(t, dir, stored)
	})
}

// A follower on another machine has a certificate of the swarm, and no vote.
func TestReleasedRemoteFollowerDirectory(t *testing.T) {
	forEachFixture(t, "remote-follower", func(t *testing.T, f compat.Fixture, dir fixtureDir) {
		if member.HasVote(statedir.Swarm(dir.state())) {
			t.Error("the follower has a vote")
		}
		stored, _, _ := dir.replay(t)
		contents := stored.all()
		atTime(t, stored.store.Status().At, func(t *testing.T) {
			swarm, err := mirror.Open(statedir.Swarm(dir.state()), slog.New(slog.DiscardHandler))
			noError(t, err)
			contents["swarm"] = record{"id": swarm.Swarm, "node": swarm.NodeID}
		})
		f.Compare(t, contents)
		checkImports(t, dir, stored)
	})
}

// A follower on a manager's machine stores only where the engine keeps its files.
func TestReleasedLocalFollowerDirectory(t *testing.T) {
	forEachFixture(t, "local-follower", func(t *testing.T, f compat.Fixture, dir fixtureDir) {
		engine, err := mirror.EngineOf(statedir.Swarm(dir.state()))
		if engine == nil || err != nil {
			t.Fatalf("the follower uses the engine %v: %v", engine, err)
		}
		stored, _, _ := dir.replay(t)
		contents := stored.all()
		contents["swarm"] = record{"dataRoot": engine.DataRoot, "execRoot": engine.ExecRoot}
		f.Compare(t, contents)
		checkImports(t, dir, stored)
	})
}

// checkImports runs a follower, and checks that it stores the swarm's next change.
func checkImports(t *testing.T, dir fixtureDir, stored storeDump) {
	// The follower would dial the swarm's old address, which anybody may own now. So the test delivers the change itself.
	noError(t, os.RemoveAll(statedir.Swarm(dir.state())))
	var create api.StoreAction
	create.Action = api.StoreActionKind_STORE_ACTION_CREATE
	create.SetValue(&api.Config{ID: "next", Spec: api.ConfigSpec{Annotations: api.Annotations{Name: "next"}, Data: []byte("data")}})
	dir.run(t, Config{Follow: true}, stored.store.Status().At, func(m fixtureManager) {
		checkLoaded(t, m.member.Store, stored)
		importer := (&follow.Store{MemoryStore: m.member.Store}).Importer()
		noError(t, importer.Apply(t.Context(), m.member.Store.Followed()+1, []api.StoreAction{create}))
	})
	if after, _, _ := dir.replay(t); store.Configs.Get(after.store.Root(), "next") == nil {
		t.Error("the swarm's next change was not stored")
	}
}

// describeVoter opens the swarm directory of a follower that has a vote, without running it.
func describeVoter(t *testing.T, dir string, keys *storage.Keys) record {
	if !member.HasVote(dir) {
		t.Error("the follower has no vote")
	}
	swarm, err := mirror.Open(dir, slog.New(slog.DiscardHandler))
	noError(t, err)

	log, err := storage.Verify(storage.Dir{FS: storage.OS(), Path: filepath.Join(dir, "raft"), Keys: keys})
	noError(t, err)
	var entries []string
	for _, e := range log.Entries {
		entries = append(entries, fmt.Sprintf("index %d, term %d, %x", e.GetIndex(), e.GetTerm(), sha256.Sum256(e.GetData())))
	}
	return record{
		"id": swarm.Swarm, "node": swarm.NodeID, "raftId": log.Identity.RaftID, "commit": log.HardState.GetCommit(), "entries": entries,
	}
}
