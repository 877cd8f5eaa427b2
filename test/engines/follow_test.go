//go:build !smoke

package engines

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// TestFollow follows a swarm of stock engines through the loss of its leader and of the follower, compares everything with what docker
// shows, takes a service back to an older version, starts the swarm elsewhere from a backup, and leaves.
func TestFollow(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	s := newSwarm(t, 3, 2)
	f := s.follow()
	s.deploy("one")
	f.same(s.engines[1])
	untouched := s.containers()

	s.killLeader()
	f.kill()
	s.must("config", "create", "while-away", s.dir+"/key")
	f.start()
	f.same(s.engines[1])
	if now := s.containers(); now != untouched {
		t.Errorf("the containers were\n%s\nand now are\n%s", untouched, now)
	}

	s.deploy("two")
	f.same(s.engines[1])
	f.says("one", "service", "history", "-o", "json", "shop_web")
	testcluster.Wait(t, "two releases", func(context.Context) error {
		r := f.ctl("stack", "history", "-q", "shop")
		if strings.Fields(r.Out) == nil || len(strings.Fields(r.Out)) != 2 {
			return fmt.Errorf("%+v", r)
		}
		return nil
	})
	f.says("", "service", "rollback", "--yes", "--to", "1", "shop_web")
	s.runs("one")
	f.same(s.engines[1])
	f.rollBackInPage("shop_web", "v2")
	s.runs("two")
	f.same(s.engines[1])
	untouched = s.containers()

	backup := filepath.Join(s.dir, "backup")
	f.says("", "cluster", "snapshot", "save", "--passphrase-file", filepath.Join(s.dir, "key"), backup)
	s.startFrom(backup)
	if now := s.containers(); now != untouched {
		t.Errorf("before the backup, the containers were\n%s\nand now are\n%s", untouched, now)
	}

	s.must("stack", "rm", "shop")
	f.same(s.engines[1])

	s.must("swarm", "ca", "--rotate", "--quiet") // waits until each node, the follower's too, has a certificate of the new root
	last := len(s.engines) - 1
	s.engines[last].must("swarm", "leave")
	s.must("node", "rm", "--force", s.nodes[last])
	s.engines[last].must("swarm", "join", "--token", s.token("worker"), s.machines[0].IP+":2377")
	f.same(s.engines[1])
	f.leave()
	if out := s.must("node", "ls", "--format", "{{.Hostname}} {{.ManagerStatus}}"); strings.Count(out, "\n") != len(s.engines)-1 {
		t.Errorf("after the follower has left, the nodes are\n%s", out)
	}
}
