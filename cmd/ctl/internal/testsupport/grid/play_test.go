package grid

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/cmd/ctl/internal/testsupport/simcluster"
)

// phase is a part of a story.
type phase string

const (
	setup    phase = "setup"
	first    phase = "first"
	second   phase = "second"
	recovery phase = "recovery"
	healing  phase = "healing"
)

// settlingTime is how long a story waits after its commands have ended. Three slow boots in a row fit into it.
const settlingTime = 70 * time.Second

// player plays one story.
type player struct {
	*run    // the cluster's lock guards its commands
	t       *testing.T
	cluster *simcluster.Cluster

	lacksBackend atomic.Bool // something outside the cluster is down, without which every version of web crashes
}

// play plays a story, and returns what a user could see.
func play(t *testing.T, s story) *run {
	r := &run{story: s, setting: settings()[s.setting], settled: map[phase]time.Time{}}
	synctest.Test(t, func(t *testing.T) {
		p := &player{run: r, t: t}
		p.cluster = simcluster.New(t, simcluster.Config{
			Engines: []string{"n1", "n2"}, Stagger: 7 * time.Millisecond, Behavior: p.behavior,
		})
		p.setUp()

		var waiting sync.WaitGroup
		waiting.Go(func() { p.in(first).bring(s.first, r.tried()) })
		time.Sleep(s.delay())
		if r.isUpgraded {
			p.cluster.Manager.DropVerdicts()
		}
		p.in(second).take(s.second, 3)
		waiting.Wait()

		// A change through docker ends the wait for an atomic release, and inherits its deadline.
		if r.commandOf(first).isAtomic && r.tried().fitsNowhere() && strings.HasPrefix(s.second, "docker") {
			time.Sleep(time.Until(r.commandOf(second).began.Add(11 * time.Minute)))
		}
		p.settle(settlingTime, first, second, recovery)

		if s.recovery != "none" {
			p.in(recovery).take(s.recovery, 4)
			p.settle(settlingTime, recovery)
		}

		p.in(healing).release(version{5, "good"})
		p.settle(15*time.Second, healing)
		r.containers = p.containersNow()
	})
	return r
}

// setUp lets versions 0 and 1 serve.
func (p *player) setUp() {
	a := p.in(setup)
	switch {
	case p.isYoung:
	case p.swapsPorts: // the updates of web and of the proxy must begin on different nodes
		a.ctl(request{}, "node drain n1", "")
		a.ctl(request{}, "stack deploy -d -c - s", a.file(version{0, "good"}, "good"))
		time.Sleep(5 * time.Second)
		a.ctl(request{}, "node activate n1", "")
	default:
		a.bring("deploy", version{0, "good"})
	}
	if p.hasVolume {
		a.ctl(request{}, "service create -d --name neighbor --reserve-memory 50G --constraint node.hostname=="+p.newest().Node+" app:0-good", "")
	}
	time.Sleep(10 * time.Second)

	a.release(version{1, "good"})
	if p.wasMoved {
		a.ctl(request{}, "service update --mount-add type=bind,source=/new,target=/data "+db, "")
	}
	p.settle(settlingTime, setup)
}

// settle lets time pass, and notes the moment at which some phases are judged. That is always at the same point between two steps of the
// engines, so that the next action races with neither of them.
func (p *player) settle(d time.Duration, phases ...phase) {
	end := time.Now().Add(d).Truncate(time.Second).Add(time.Second + 130*time.Millisecond)
	time.Sleep(time.Until(end))
	for _, ph := range phases {
		p.settled[ph] = end
	}
}

// containersNow returns copies of all containers.
func (p *player) containersNow() (all []*container) {
	p.cluster.Locked(func() {
		for _, c := range p.cluster.Containers {
			all = append(all, new(*c))
		}
	})
	return all
}

// newest returns a copy of the container of web that was created last.
func (p *player) newest() (last *container) {
	for _, c := range p.containersNow() {
		if c.Service == web {
			last = c
		}
	}
	return last
}
