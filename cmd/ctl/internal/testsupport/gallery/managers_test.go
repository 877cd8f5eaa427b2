package gallery

import (
	"fmt"
	"os"
	"testing"
	"time"

	"filippo.io/age"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/holdfasttest"
	"holdfast/internal/model/clusterstate"
	"holdfast/manager"
)

// playManagers uses the commands that need real managers.
func playManagers(t *testing.T, f form) *stage {
	s := newStage(t, f)
	managers := startManagers(t)
	s.environ = append(s.environ, "CTL_SOCKET=unix://"+managers[0].Control)

	s.connect("unix://" + managers[0].Control)

	s.begin("13-managers")
	s.read(0, "version", "cluster token worker", "cluster token manager", "cluster ca")
	s.change(0,
		"member log-level debug", "cluster token --rotate worker", "member update --addr "+managers[1].Remote+" host2",
		"lock migrations -- true", "cluster support --cpu-profile 0 $DIR/support.tar.gz", "cluster compact",
	)
	s.editAndLock()
	s.change(6, "cluster hand-back --yes")
	s.interruptAfter("ui --no-browser", "press Ctrl-C")

	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	s.write("key.txt", key.String())
	s.change(0, "cluster snapshot save --recipient "+key.Recipient().String()+" $DIR/prod.backup")
	s.read(0, "cluster snapshot inspect --identity-file $DIR/key.txt $DIR/prod.backup")

	s.begin("14-access")
	s.change(0, "cluster client-cert --file $DIR/jane.pem jane", "cluster client-cert --read-only --ttl 30d --file $DIR/audit.pem audit")
	s.read(0, "cluster client-cert ls")

	// The socket would override the context.
	local := s.environ
	s.environ = local[:len(local)-1]
	s.change(0, "context create --addr "+managers[0].Remote+" --cert $DIR/audit.pem prod")
	s.read(0, "context ls")
	s.change(4, "network create backend")
	s.change(0, "context use default", "context rm prod")
	s.environ = local

	s.change(0, "cluster client-cert revoke jane", "cluster update --autolock", "cluster unlock-key")
	s.change(6, "cluster unlock")

	s.say("The manager on host3 is stopped.")
	if err := managers[2].Stop(); err != nil {
		t.Fatal(err)
	}
	s.change(0, "member rm host3", "member move-leader host2")
	return s
}

// startManagers returns three managers that vote. The first one leads.
func startManagers(t *testing.T) []*manager.Running {
	all := []*manager.Running{holdfasttest.Start(t, manager.Config{Hostname: "host1"})}
	c := holdfasttest.Connect(t, all[0])
	clusters, err := client.Collect(c.List(t.Context(), holdfast.Kind_KIND_CLUSTER, holdfast.Selector{}))
	if err != nil {
		t.Fatal(err)
	}

	for _, hostname := range []string{"host2", "host3"} {
		token := clusters[0].GetCluster().RootCA.JoinTokens.Manager
		all = append(all, holdfasttest.Start(t, manager.Config{Hostname: hostname, Join: all[0].Remote, Token: token}))
	}

	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		r, err := c.Cluster().Members(t.Context(), &holdfast.MembersRequest{})
		if err == nil && clusterstate.QuorumOf(r.Members).Up == len(all) {
			return all
		}
	}
	t.Fatal("the managers have not got their votes")
	return nil
}

// editAndLock uses the commands for resources that start another process, which a simulated clock would not wait for.
func (s *stage) editAndLock() {
	s.write("flag.yml", "{kind: flag, name: checkout/new-cart, value: false}")
	s.write("editor.sh", `text=$(sed s/false/true/ "$1") && echo "$text" > "$1"`)
	defer func(before []string) { s.environ = before }(s.environ)
	s.environ = append(s.environ, "PATH="+os.Getenv("PATH"), "TMPDIR="+s.dir, "EDITOR=sh "+s.dir+"/editor.sh")
	s.change(0, "resource apply -f $DIR/flag.yml", "resource edit flag/checkout/new-cart")

	// These stand for two processes that have asked for a lock.
	for i, host := range []string{"build1", "build2"} {
		s.write("place.yml", fmt.Sprintf("{kind: lock-queue, name: migrations/%d, value: {host: %s, pid: 4711}}", i, host))
		if r := s.run("resource apply -f $DIR/place.yml", inPipe); r.code != 0 {
			s.t.Fatal(r.screen)
		}
	}
	s.read(0, "lock --list", "resource ls")
	s.change(2, "lock ls")
	s.change(0, "lock ls -- true")
}
