package engines

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// TestSequences does what an operator might, in an order that is drawn from a seed. Select one with -run TestSequences/seed=101.
func TestSequences(t *testing.T) {
	prereq.Long(t)
	testcluster.OnlyIfWide(t)
	t.Parallel()
	for _, seed := range []uint64{101, 102} {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			newSequence(t, seed).play(4, 2)
		})
	}
}

// TestLongSequences is like TestSequences, with more seeds and more steps. Select one with -run 'TestLongSequences/seed=7$'.
func TestLongSequences(t *testing.T) {
	onlyInSoak(t)
	for seed := range uint64(20) {
		t.Run(fmt.Sprint("seed=", seed+1), func(t *testing.T) {
			t.Parallel()
			newSequence(t, seed+1).play(10, 5)
		})
	}
}

// The hosts of a sequence. The first is always a manager and the third always a worker, so that each role constraint has a place.
const (
	managerHost = iota
	changingHost
	workerHost
	spareHost // it has no engine
	noHost    = -1
)

func hostName(host int) string { return fmt.Sprint("worker", host+1) }

// sequence is a cluster, and what the steps so far should have made of it.
type sequence struct {
	*migration
	random *rand.Rand

	promoted bool      // the engine of changingHost is a manager
	cut      int       // the host whose link is cut, or noHost
	follower *daemon   // it runs, or is nil
	members  []*daemon // Holdfast's managers; there are none while Docker leads
	former   []*daemon // those of the last hand-back
	changes  int       // of the side that leads

	known        []container       // as of the last comparison
	planned      []place           // where containers may have changed since then
	images       map[string]string // by service
	acknowledged []string          // names of configs
	names        int               // how many have been given out
}

// operation is something that an operator does, or that happens to one.
type operation struct {
	name     string
	weight   int
	crosses  bool // afterwards the other side leads
	possible func(*sequence) bool
	do       func(*sequence)
}

var operations = []operation{
	{"follow", 4, false, func(s *sequence) bool { return s.dockerIsWhole() && s.follower == nil }, (*sequence).follow},
	{"restore the swarm", 3, false, (*sequence).dockerIsWhole, (*sequence).restore},
	{"take over", 4, true, (*sequence).canTakeOver, (*sequence).takeOver},
	{"interrupt a takeover, and repeat it", 2, true, (*sequence).dockerIsWhole, (*sequence).repeatTakeOver},
	{"interrupt a takeover early", 1, false, (*sequence).dockerIsWhole, (*sequence).abandonTakeOver},
	{"decline a takeover", 1, false, (*sequence).dockerIsWhole, (*sequence).declineTakeOver},
	{"try to cross without a manager engine", 8, false, (*sequence).lacksEngine, (*sequence).crossInVain},
	{"add a manager", 6, false, func(s *sequence) bool { return s.allMembersRun() && len(s.members) < 3 }, (*sequence).addManagers},
	{"lose a manager", 3, false, (*sequence).holdfastWorks, (*sequence).loseManager},
	{"step the clocks", 3, false, (*sequence).holdfastWorks, (*sequence).stepClocks},
	{"promote or demote", 3, false, (*sequence).isSound, (*sequence).changeRole},
	{"cut a link", 2, false, (*sequence).isSound, (*sequence).cutLink},
	{"heal", 6, false, (*sequence).hasFault, (*sequence).heal},
	{"hand back online", 2, true, (*sequence).holdfastWorks, (*sequence).handBackOnline},
	{"hand back offline", 2, true, func(s *sequence) bool { return s.holdfastLeads() && s.cut == noHost }, (*sequence).handBackOffline},
	{"interrupt a hand-back before it commits", 2, false, (*sequence).holdfastWorks, (*sequence).abandonHandBack},
	{"stall a hand-back, and finish it", 1, true, (*sequence).holdfastWorks, (*sequence).finishHandBack},
	{"stall a hand-back, and abort it", 2, false, (*sequence).holdfastWorks, (*sequence).abortHandBack},
	{"decline a hand-back online", 1, false, (*sequence).holdfastWorks, (*sequence).declineOnline},
	{"decline a hand-back offline", 1, false, (*sequence).holdfastWorks, (*sequence).declineOffline},
	{"start the old directories", 12, false, (*sequence).hasFormer, (*sequence).startFormer},
}

func (s *sequence) holdfastLeads() bool { return len(s.members) > 0 }
func (s *sequence) dockerIsWhole() bool { return !s.holdfastLeads() && s.cut == noHost }
func (s *sequence) holdfastWorks() bool { return s.holdfastLeads() && s.isSound() }
func (s *sequence) allMembersRun() bool { return s.holdfastLeads() && !s.hasFault() }
func (s *sequence) canTakeOver() bool   { return !s.holdfastLeads() && s.hasQuorum() }
func (s *sequence) hasFormer() bool     { return s.dockerIsWhole() && s.former != nil }
func (s *sequence) hasFault() bool      { return s.cut != noHost || len(s.reachable()) < len(s.members) }

// lacksEngine reports whether a manager engine is cut off, while there is something to ask for a takeover or a hand-back.
func (s *sequence) lacksEngine() bool {
	return s.promoted && s.cut == changingHost && (!s.holdfastLeads() || s.hasQuorum())
}

// isSound reports whether the cluster must work. A lost minority of the managers is no excuse.
func (s *sequence) isSound() bool { return s.cut == noHost && s.hasQuorum() }

func (s *sequence) hasQuorum() bool {
	if s.holdfastLeads() {
		return 2*len(s.reachable()) > len(s.members)
	}
	return !s.promoted || s.cut != changingHost
}

const sequenceStack = `version: "3.8"
x-service: &service {image: "app:1", secrets: [key]}
x-deploy: &deploy {mode: global, endpoint_mode: dnsrr, update_config: {parallelism: 0, monitor: 1s}, restart_policy: {delay: 100ms}}
services:
  pulse: {<<: *service, deploy: *deploy}
  proxy: {<<: *service, deploy: {<<: *deploy, placement: {constraints: [node.role==manager]}}}
  app: {<<: *service, deploy: {<<: *deploy, placement: {constraints: [node.role==worker]}}}
  db: {<<: *service, deploy: {<<: *deploy, mode: replicated, placement: {constraints: [node.hostname==worker3, node.role==worker]}}}
networks:
  default: {external: true, name: back}
secrets:
  key: {external: true}
`

// newSequence starts a swarm of three engines, of which one or two are managers.
func newSequence(t *testing.T, seed uint64) *sequence {
	t.Helper()
	prereq.Program(t, "script", "install util-linux, or bsdutils on Debian")
	s := &sequence{
		migration: newMigration(t, defaultEngine(), defaultEngine()),
		random:    rand.New(rand.NewPCG(seed, 0)), //nolint:gosec // it must repeat itself
		promoted:  true, cut: noHost, images: map[string]string{},
	}
	for _, machine := range s.machines {
		machine.AddPublicNetwork()
	}
	if s.random.IntN(2) == 0 {
		s.changeRole()
	}
	s.write("stack.yml", sequenceStack)
	// Each container gets one possible host, so that a fault on one host excuses no change on another.
	s.do(`docker rm --force client; docker service rm busy
		docker service create --detach --no-resolve-image --name lasting --mode replicated-job --constraint node.hostname==worker3 app:1
		docker service update --detach --update-parallelism 0 web
		docker stack deploy --resolve-image never --compose-file stack.yml shop`, ``)
	if defaultEngine() == oldestEngine { // its managers leave the tasks of a removed job running
		for _, e := range s.engines {
			for id := range strings.FieldsSeq(e.must("ps", "--quiet", "--filter", "label=com.docker.swarm.service.name=busy")) {
				e.must("rm", "--force", id)
			}
		}
	}
	s.known, s.planned = s.settle(), nil
	return s
}

// play draws steps, and checks the cluster after each. No side leads for more than reign steps, so that each sequence goes there and back.
func (s *sequence) play(steps, reign int) {
	began := time.Now()
	for i, led := 1, 1; i <= steps; i, led = i+1, led+1 {
		if led >= reign && !s.isSound() {
			s.t.Logf("before step %d: heal", i)
			s.heal()
			s.check()
		}
		o, changes := s.draw(led >= reign), s.changes
		s.t.Logf("step %d, after %v: %s (%s)", i, time.Since(began).Round(time.Second), o.name, s)
		o.do(s)
		if s.check(); s.changes > changes {
			led = 0
		}
	}
	s.t.Logf("at the end, after %v: heal, and update all services (%s)", time.Since(began).Round(time.Second), s)
	if s.hasFault() {
		s.heal()
		s.check()
	}
	s.updateImages(steadyServices...)
	s.compare(s.settle())
	if s.changes < 2 {
		s.t.Error("the sequence lacks a takeover or a hand-back")
	}
}

func (s *sequence) draw(mustCross bool) operation {
	var lots []operation
	for _, o := range operations {
		if o.possible(s) && (o.crosses || !mustCross) {
			lots = append(lots, slices.Repeat([]operation{o}, o.weight)...)
		}
	}
	return oneOf(s, lots...)
}

func oneOf[T any](s *sequence, choices ...T) T { return choices[s.random.IntN(len(choices))] }

// String describes the cluster for the log.
func (s *sequence) String() string {
	text := "Docker leads"
	if s.holdfastLeads() {
		text = fmt.Sprintf("Holdfast leads with %d of %d managers", len(s.reachable()), len(s.members))
	}
	text += fmt.Sprintf(", manager engines: %d", len(s.managerEngines()))
	if s.follower != nil {
		text += ", followed"
	}
	if s.cut != noHost {
		text += ", " + hostName(s.cut) + " is cut off"
	}
	return text
}

func (s *sequence) managerEngines() []*engine {
	if s.promoted {
		return s.engines[:changingHost+1]
	}
	return s.engines[:managerHost+1]
}

// newName returns a name that the sequence has not used.
func (s *sequence) newName(prefix string) string {
	s.names++
	return fmt.Sprint(prefix, s.names)
}

func (s *sequence) path(name string) string { return filepath.Join(s.dir, name) }

// do runs a shell command. A failure ends the test, since all later steps would start from an unknown state.
func (s *sequence) do(command, want string) {
	s.t.Helper()
	if err := s.try(step{works, command, want}); err != nil {
		s.t.Fatal(err)
	}
}

// eventually repeats a shell command until it works.
func (s *sequence) eventually(command, want string) {
	s.t.Helper()
	s.await("a command to work", func() error { return s.try(step{soon, command, want}) })
}

// await is patient, because after a long cut Docker's managers can need more than a minute to work together again.
func (s *sequence) await(what string, try func() error) {
	s.t.Helper()
	if err := testcluster.Poll(testcluster.Context(s.t, 3*within), what, func(context.Context) error { return try() }); err != nil {
		s.t.Fatal(err)
	}
}
