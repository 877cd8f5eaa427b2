package main

import (
	"context"
	"path/filepath"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"holdfast/internal/manager/handlers/stackapi"
	"holdfast/internal/manager/swarm/follow"
	"holdfast/internal/manager/swarm/follow/followtest"
)

type swarmKey struct{}

// TestFollowScripts runs the scripts in testdata/follow against a cluster that follows a swarm. "ctl --socket $SWARM" does there what docker
// does in the swarm.
func TestFollowScripts(t *testing.T) {
	testscript.Run(t, testscript.Params{
		Dir: filepath.Join("testdata", "follow"),
		Setup: func(e *testscript.Env) error {
			swarm := followtest.New(t)
			e.Values[swarmKey{}] = swarm
			e.Setenv("CTL_RESOLVE_IMAGE", "never")
			for name, s := range map[string]*follow.Store{"CTL_SOCKET": swarm.Cluster, "SWARM": {MemoryStore: swarm.MemoryStore}} {
				socket := filepath.Join(e.WorkDir, name)
				stop, err := serve(s, socket)
				if err != nil {
					return err
				}
				e.Defer(stop)
				e.Setenv(name, "unix://"+socket)
			}
			return nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){"ctl": cmdCtl, "exits": exits, "imported": imported},
	})
}

// imported implements "imported [STACK]", which waits until the cluster has all changes of the swarm, and records a release of the stack.
func imported(ts *testscript.TestScript, _ bool, args []string) {
	swarm := ts.Value(swarmKey{}).(*followtest.Swarm)
	swarm.Wait()
	for _, stack := range args {
		ts.Check(stackapi.Record(context.Background(), swarm.Cluster.MemoryStore, stack, 0))
	}
}
