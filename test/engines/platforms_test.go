package engines

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// platformGuide has the code blocks of docs/swarm/platforms.md.
type platformGuide struct {
	cluster, dokploy, capRover, takeOver, asService, token, startProxy, connectProxy string
}

// platformSite is a machine on which both platforms are installed, by scripts that stand in for their installers.
type platformSite struct {
	*layout
	guide   platformGuide
	first   *host
	scripts string
}

func newPlatformSite(t *testing.T) *platformSite {
	t.Helper()
	prereq.Long(t)
	t.Parallel()
	scripts, err := filepath.Abs("testdata/platforms")
	if err != nil {
		t.Fatal(err)
	}
	p := &platformSite{layout: newLayout(t, 1, 0), scripts: scripts}
	p.first = p.managers[0]
	g, examples := &p.guide, examplesOf(t, "../../docs/swarm/platforms.md")
	blocks := []*string{&g.cluster, &g.dokploy, &g.capRover, &g.takeOver, &g.asService, &g.token, &g.startProxy, &g.connectProxy}
	if len(examples) != len(blocks) {
		t.Fatalf("the guide has %d code blocks, and the tests run %d", len(examples), len(blocks))
	}
	for i, x := range examples {
		*blocks[i] = strings.Join(x.lines, "")
	}
	return p
}

// installCapRover follows the guide, with a temporary directory in place of /captain.
func (p *platformSite) installCapRover() {
	p.t.Helper()
	dir := p.home + "/captain"
	p.first.run(fill(p.guide.capRover, "/captain", dir) + "sh " + quote(p.scripts+"/caprover.sh") + " " + dir)
}

// serve waits until the services of both platforms run, and Dokploy's proxy reaches its dashboard.
func (p *platformSite) serve() {
	p.t.Helper()
	p.first.prints(`docker service ls --format '{{.Replicas}}' | xargs`, "1/1 1/1 1/1 1/1")
	p.first.prints(`docker service inspect --format '{{with .UpdateStatus}}{{.State}}{{end}}' captain-captain | sed s/completed//`, "")
	p.first.prints("docker exec dokploy-traefik /app get http://tasks.dokploy:8080", "dokploy")
}

// addVotingManager follows the guide. No container may restart.
func (p *platformSite) addVotingManager() {
	p.t.Helper()
	before := p.first.containers()
	p.managers = append(p.managers, p.newHost())
	p.addManagers(p.first.run(p.guide.token))
	p.first.prints("ctl member ls | grep -c voter", "2")
	if p.allReady(); p.first.containers() != before {
		p.t.Errorf("the containers were\n%s\nand now are\n%s", before, p.first.containers())
	}
}

// mendDeparture runs the command that ctl cluster status names for an engine that has left, and then those that this command names.
func (p *platformSite) mendDeparture(says string) {
	p.t.Helper()
	const status = "ctl cluster status 2>&1 | grep 'manager engine'"
	p.first.prints(status+" | grep -o 'has left the cluster[^,;]*'", says)
	printed := p.first.run(status)
	printed = p.first.run("{ " + strings.TrimSpace(printed[strings.LastIndex(printed, ": ")+2:]) + "; } 2>&1")
	p.t.Log(printed)
	moves := regexp.MustCompile(`ctl service update .*`).FindAllString(printed, -1)
	if len(moves) != 2 {
		p.t.Fatalf("the command does not name both services of CapRover, which are constrained to the former node:\n%s", printed)
	}
	p.first.run(strings.Join(moves, " --detach\n") + " --detach")
	p.allReady()
	p.first.prints(status+" || true", "")
	p.first.run(p.guide.connectProxy)
	p.serve()
}

// TestPlatformsOnNewCluster follows the guide for a new installation. Then Dokploy's installer runs unchanged.
func TestPlatformsOnNewCluster(t *testing.T) {
	p := newPlatformSite(t)
	p.first.run(p.guide.cluster)
	p.first.run("curl() { cat " + quote(p.scripts+"/dokploy.sh") + "; }; " + p.guide.dokploy)
	p.installCapRover()
	p.serve()
	p.first.run("docker kill dokploy-traefik\n" + p.guide.startProxy)
	p.serve()

	_, err := p.first.try("sh " + quote(p.scripts+"/dokploy.sh"))
	if err == nil || !strings.Contains(err.Error(), "address already in use") {
		t.Fatalf("the unchanged installer: %v", err)
	}
	p.mendDeparture("has left the cluster")
	p.addVotingManager()
}

// TestPlatformsAfterTakeOver follows the guide for an existing installation. Then the engine leaves. Port 2377 is free after a takeover,
// so it can create a swarm of its own.
func TestPlatformsAfterTakeOver(t *testing.T) {
	testcluster.OnlyIfWide(t)
	p := newPlatformSite(t)
	p.first.run("sh " + quote(p.scripts+"/dokploy.sh"))
	p.installCapRover()
	p.serve()
	before := p.containers()
	if !strings.HasPrefix(takeOver, strings.TrimSpace(p.guide.takeOver)+" --yes") { // the flags answer its questions
		t.Fatalf("the guide runs %s", p.guide.takeOver)
	}
	p.takeOver()
	p.first.stopManager()
	p.first.run(p.guide.asService)
	p.unchangedSince(before)
	p.addVotingManager()

	p.first.run("docker swarm leave --force; docker swarm init --advertise-addr " + p.first.ip)
	p.mendDeparture("has left the cluster for another swarm")
}
