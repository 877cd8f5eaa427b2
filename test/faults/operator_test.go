package faults

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// operator does things to a site that are drawn from a seed.
type operator struct {
	*site
	random    *rand.Rand
	serving   []uint64 // the incarnation that each manager has last acknowledged a write for, or 0
	rotations int
}

// TestOperator draws backups, restores, forced new clusters, replacements and rotations, with kills, partitions and old managers that
// return. Managers that reach each other must come to acknowledge writes of one incarnation only. No incarnation may lose what it has
// acknowledged, or what its backup or its first manager had. No manager may be locked with a key that was not shown.
func TestOperator(t *testing.T) {
	t.Parallel()
	seeds, steps := uint64(2), 10
	if prereq.Short(t) {
		seeds = 1
	} else if testcluster.Wide() {
		seeds, steps = 6, 16
	}
	for seed := range seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			o := &operator{site: newSite(t), random: rand.New(rand.NewPCG(seed, 1))}
			if seed%2 == 1 {
				o.ctl(0, "cluster", "update", "--autolock")
			}
			o.settle()
			o.waitServing(0)
			o.backup(0)
			var story []string
			defer func() { t.Log(strings.Join(story, "\n")) }()
			for range steps {
				story = append(story, o.act(o.random.IntN(len(o.hosts))))
				o.settle()
				story[len(story)-1] += fmt.Sprint("; incarnations ", o.serving)
			}
		})
	}
}

// settle waits until the managers that reach each other agree.
func (o *operator) settle() {
	const election = 3 * time.Second // until then, managers that have started may not serve yet
	began := time.Now()
	testcluster.Wait(o.t, "one incarnation", func(context.Context) error {
		o.serving = o.writeAll()
		var connected []uint64
		for i, incarnation := range o.serving {
			if incarnation != 0 && !o.hosts[i].isCut {
				connected = append(connected, incarnation)
			}
		}
		if len(slices.Compact(connected)) > 1 || time.Since(began) < election {
			return fmt.Errorf("writes are acknowledged by %v", o.serving)
		}
		return nil
	})
}

// act does something on a machine, and says what.
func (o *operator) act(i int) string {
	h, force := o.hosts[i], o.random.IntN(2) == 0
	switch n := o.random.IntN(15); {
	case n < 2:
		return fmt.Sprintf("restore on %s, forced: %v, done: %v", h.name, force, o.restore(i, force))
	case n < 4:
		o.kill(i)
		got := o.managerd(i, fmt.Sprintf("force-new-cluster --yes --force=%v", force))
		o.start(i)
		return fmt.Sprintf("force-new-cluster on %s, forced: %v, exit code %d", h.name, force, got.Code)
	case n < 6:
		o.cut(i, !h.isCut)
		return fmt.Sprintf("%s is cut off: %v", h.name, h.isCut)
	case n < 7:
		o.kill(i)
		return "killed " + h.name
	case n < 9:
		return o.bringBack()
	}
	return o.maintain(i)
}

// bringBack reinstates and starts the managers that do not run, perhaps on an earlier folder.
func (o *operator) bringBack() string {
	var names []string
	for i, h := range o.hosts {
		if o.runs(i) {
			continue
		}
		if n := o.random.IntN(len(h.aside) + 1); n < len(h.aside) {
			o.swap(i, h.aside[n])
		}
		o.managerd(i, "reinstate")
		o.start(i)
		names = append(names, h.name)
	}
	return "brought back " + strings.Join(names, ", ")
}

// maintain does something that needs a quorum. It may fail.
func (o *operator) maintain(i int) string {
	lead := slices.IndexFunc(o.serving, func(incarnation uint64) bool { return incarnation != 0 })
	switch n := o.random.IntN(7); {
	case lead < 0:
		return o.bringBack()
	case n < 2 && lead != i:
		flags := o.joinFlags(lead)
		o.swap(i, o.newDisk(nil))
		o.start(i, append(flags, "--replace", o.hosts[i].name)...)
		return "replace " + o.hosts[i].name
	case n < 5 && o.hasNewestRoot(lead):
		o.rotations++
		return fmt.Sprint("ca --rotate, exit code ", o.ctl(lead, "cluster", "ca", "--rotate").Code)
	case n < 6 && len(o.keys) > 0:
		return fmt.Sprint("unlock-key --rotate, exit code ", o.ctl(lead, "cluster", "unlock-key", "--rotate").Code)
	}
	o.backup(lead)
	return "backup"
}

// hasNewestRoot reports whether a manager knows all rotations. Two incarnations that have each replaced the root cannot believe each other.
func (o *operator) hasNewestRoot(i int) bool {
	return o.rotations == 0 || strings.Contains(o.ctl(i, "cluster", "inspect").Out, fmt.Sprintf(`"lastForcedRotation": "%d"`, o.rotations))
}

// A leader that is cut off says that the outcome is unknown once it has stepped down, and the client goes on with the next.
func TestLeaderIsCutOff(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	status := s.ctl(0, "member", "move-leader", "m1")
	var sockets []string
	for _, h := range s.hosts {
		sockets = append(sockets, h.socket)
	}
	s.cut(0, true)
	began := time.Now()
	got := testcluster.Ctl(t, "--socket", strings.Join(sockets, ","), "--timeout", "25s",
		"service", "create", "--detach", "--name", "web", "app:1")
	if t.Logf("the write took %v", time.Since(began)); status.Code != 0 || got.Code != 0 {
		t.Errorf("%+v, %+v", status, got)
	}
}
