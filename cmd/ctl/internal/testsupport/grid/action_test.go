package grid

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/cmd/ctl/internal/testsupport/simcluster"
)

// ctlPatience is when a user interrupts ctl. A release and its rollback may each miss a deadline before that.
const ctlPatience = 25 * time.Minute

// actor takes the actions of one phase.
type actor struct {
	*player
	phase phase
}

func (p *player) in(ph phase) actor { return actor{p, ph} }

// do runs a command, and records it.
func (a actor) do(r request, line string, run func() simcluster.Result) {
	time.Sleep(3 * time.Millisecond) // the managers finish what the last command has caused

	c := &command{request: r, phase: a.phase, line: line, began: time.Now()}
	a.cluster.Locked(func() { a.commands = append(a.commands, c) })
	c.Result = run()
	c.ended = time.Now()
}

func (a actor) ctl(r request, line, stdin string) {
	environ := []string{"KEY=first", `DOCKER_AUTH_CONFIG={"auths": {"https://index.docker.io/v1/": {"auth": "dXNlcjpwYXNzd29yZA=="}}}`}
	a.do(r, "ctl "+line, func() simcluster.Result {
		return a.cluster.Ctl(simcluster.Command{Line: line, Stdin: stdin, Environ: environ, Patience: ctlPatience})
	})
}

// happen records something that no user has asked for.
func (a actor) happen(what string, event func()) {
	a.do(request{}, what, func() simcluster.Result {
		event()
		return simcluster.Result{}
	})
}

// bring asks for a version of web, with one of the first changes.
func (a actor) bring(how string, v version) {
	switch how {
	case "update":
		constraint := "--constraint-rm"
		if len(v.constraints()) > 0 {
			constraint = "--constraint-add"
		}
		line := fmt.Sprintf("service update --image %s %s %s --reserve-memory %d %s", v.image(), constraint, noNode, v.memory(), web)
		a.ctl(request{kind: brings, version: v}, line+" --yes=no-node", "")
	case "docker-update":
		a.dockerUpdate(request{kind: brings, version: v}, "update --image "+v.image(), withVersion(v))
	case "docker-deploy":
		a.dockerDeploy(v)
	default:
		a.deploy(how, v, "good")
	}
}

func (a actor) deploy(how string, v version, dbProgram string) {
	line := "stack deploy -c - s" + map[string]string{"atomic": " --atomic", "strict": " --atomic --strict"}[how]
	line += " --yes=no-node"
	if how != "strict" { // that user lets a migration end
		line += ",stop-job"
	}
	if a.isPrivate {
		line += " --with-registry-auth"
	}
	a.ctl(request{kind: brings, version: v, isAtomic: how != "deploy", breaksOther: dbProgram != "good"}, line, a.file(v, dbProgram))
}

// release deploys a version to all slots.
func (a actor) release(v version) {
	a.bring("deploy", v)
	if a.hasCanary {
		a.ctl(request{}, "stack promote s", "")
	}
}

// take takes a second action or a recovery. If that brings a new version, it has the given number.
func (a actor) take(action string, number int) {
	if action, isDocker := strings.CutPrefix(action, "docker-"); isDocker {
		a.takeWithDocker(action, number)
		return
	}

	switch action {
	case "none":
	case "again":
		a.bring(a.story.first, a.tried())
	case "good", "crash":
		a.bring("update", version{number, action})
	case "deploy-good", "atomic-crash":
		how, program, _ := strings.Cut(action, "-")
		a.bring(how, version{number, program})
	case "other-fails":
		a.deploy("atomic", a.tried(), "crash")
	case "back":
		a.ctl(request{kind: goesBack}, "service rollback "+web, "")
	case "stable":
		a.ctl(request{kind: goesBack}, "service rollback --to stable "+web, "")
	case "stack-back":
		a.ctl(request{kind: goesBack}, "stack rollback --yes=stop-job s", "")
	case "ui-back":
		a.do(request{kind: goesBack, isDetached: true}, "the first rollback of the stack in the web UI", a.pressRollback)
	case "elect", "outage", "reboot", "cut", "drain", "kill":
		a.disturb(action)
	default:
		a.edit(action)
	}
}

// edit changes web with ctl, and leaves its image as it is.
func (a actor) edit(action string) {
	scale := func(n int) { a.ctl(request{kind: scales, replicas: n}, fmt.Sprintf("service scale %s=%d", web, n), "") }

	switch action {
	case "label":
		a.ctl(request{kind: labels}, "service update --label-add a=b "+web, "")
	case "env":
		a.ctl(request{kind: restarts}, "service update --env-add A=1 "+web, "")
	case "force":
		a.ctl(request{kind: restarts}, "service update --force "+web, "")
	case "rotate":
		a.ctl(request{kind: restarts}, "secret rotate s_key -", "second")
	case "edits":
		for i := range 3 {
			a.ctl(request{kind: restarts, isDetached: true}, fmt.Sprintf("service update -d --env-add A=%d %s", i, web), "")
			time.Sleep(4 * time.Second)
		}
	case "up":
		scale(a.replicas + 1)
	case "backup":
		scale(0)
		time.Sleep(10 * time.Second)
		scale(a.replicas)
	case "debug":
		time.Sleep(settlingTime)
		a.lacksBackend.Store(true)
		a.happen("the backend goes down", func() { time.Sleep(40 * time.Second) })
		a.edit("env")
		a.edit("force")
		a.happen("the backend returns", func() { a.lacksBackend.Store(false) })
	case "unheard-label":
		node := a.cluster.Engine(a.newest().Node)
		a.happen(node.Name+" falls silent", func() { a.cluster.Locked(func() { node.CutOff = true }) })
		time.Sleep(6 * time.Second)
		a.ctl(request{kind: labels, isDetached: true}, "service update -d --label-add a=b "+web, "")
		a.bring("update", version{3, "crash"})
		a.happen(node.Name+" returns", func() { a.cluster.Locked(func() { node.CutOff = false }) })
	case "pause":
		a.ctl(request{}, "service pause "+web, "")
		time.Sleep(10 * time.Second)
		a.ctl(request{}, "service resume "+web, "")
	default:
		a.t.Fatalf("unknown action %q", action)
	}
}

// disturb takes a manager, a node or a container away for a while.
func (a actor) disturb(action string) {
	cluster, node := a.cluster, a.newest().Node

	switch action {
	case "elect":
		a.happen("an election", cluster.Manager.Elect)
	case "outage":
		a.happen("an outage of the managers", func() {
			cluster.Manager.Stop()
			time.Sleep(20 * time.Second)
			cluster.Manager.Start()
		})
	case "reboot":
		a.happen("a reboot of all machines", func() { cluster.Reboot(20 * time.Second) })
	case "cut":
		a.happen(node+" is cut off", func() {
			cluster.Locked(func() { cluster.Engine(node).CutOff = true })
			time.Sleep(40 * time.Second)
			cluster.Locked(func() { cluster.Engine(node).CutOff = false })
		})
	case "drain":
		a.ctl(request{}, "node drain --yes -d "+node, "")
		time.Sleep(30 * time.Second)
		a.ctl(request{}, "node activate "+node, "")
	case "kill":
		a.happen("a container is killed", func() { cluster.Locked(a.killInFirstSlot) })
	}
}

// killInFirstSlot kills the oldest running container in the lowest slot of web that has one. An update begins with that slot.
func (a actor) killInFirstSlot() {
	running := slices.DeleteFunc(slices.Clone(a.cluster.Containers), func(c *container) bool { return c.Service != web || !c.Runs() })
	if len(running) > 0 {
		slices.MinFunc(running, func(x, y *container) int { return cmp.Compare(x.Slot, y.Slot) }).IsKilled = true
	}
}
