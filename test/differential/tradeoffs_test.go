package differential

import (
	"slices"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/test/differential/world"
)

// tradeOff is a difference by which users can lose against Swarm. That is allowed only where it protects data or a copy that works, or
// lets an update proceed on a full cluster. No trade-off allows a false success, or a command that fails. TestReference writes the list to
// the manual.
type tradeOff struct {
	name       string // that of the difference, if the other test lists it
	gain, cost string // for users, in Markdown
	example    string // the steps of a script that needs it
	loses      []rule
	applies    func(contest) bool // keep it narrow: what it allows, the test cannot find
}

func tradeOffs() []tradeOff { return slices.Concat(forData(), forWorkingCopies(), forFullClusters()) }

func forData() []tradeOff {
	return []tradeOff{{
		name: "only-writer-stops-first",
		gain: "A slot keeps its data, and no second task writes to it.",
		cost: "The slot is down while its new task starts, and stays down if that task fails.",
		example: "image v2 boot=12s\ncreate web volume=data health-check update-order=start-first\nobserve 5s\n" +
			"update web image=v2\nobserve 1m",
		loses:   []rule{endsHealthy, endsUpdated, servesAsLong},
		applies: func(c contest) bool { return c.hasVolume() && c.startsFirst() && c.soFar(contest.updates) },
	}}
}

func forWorkingCopies() []tradeOff {
	return []tradeOff{
		{
			name: "held-updates-do-not-spread",
			gain: "Scaling never deploys a version that has failed.",
			cost: "If that version has failed only by accident, you must resume the update to get it.",
			example: "image v2 fails-once\ncreate web replicas=2\nobserve 10s\nupdate web image=v2\nobserve 30s\n" +
				"update web replicas=0\nobserve 10s\nupdate web replicas=2\nobserve 30s",
			loses: []rule{endsUpdated},
			applies: func(c contest) bool {
				return c.scales() && c.soFar(func(c contest) bool { return c.ours.Update == "paused" })
			},
		},
		{
			name:    "failed-updates-stop-at-once",
			gain:    "A version that has failed replaces no further task.",
			cost:    "If that version has failed only by accident, you must resume the update to get it in the other slots.",
			example: "image v2 fails-once\ncreate web replicas=2\nobserve 10s\nupdate web image=v2\nobserve 30s",
			loses:   []rule{endsUpdated},
			applies: func(c contest) bool { return c.ours.Update == "paused" && c.swarm.Update == "paused" },
		},
		{
			name:    "first-tasks-are-monitored",
			gain:    "A version that fails at once costs only the first batch of tasks.",
			cost:    "If the old tasks run but do not work, the fix reaches the later batches up to 30 seconds later.",
			example: "image v1 never-serves\ncreate web replicas=3\nobserve 10s\nupdate web image=v2\nobserve 1m",
			loses:   []rule{servesAsLong},
			applies: func(c contest) bool {
				return c.inBatches() && !c.rollsBack() && c.before.ours.HealthyTasks() == 0 && c.ours.HealthyTasks() > 0
			},
		},
		{
			name: "start-first-keeps-the-old-task",
			gain: "An old task serves until a new one is healthy, where Swarm gives it up after a failure.",
			cost: "The slot keeps the old version if the new task needs the old one to stop, or if the restart condition `none` allows no " +
				"second attempt. If replicas share a volume, each attempt writes to it too.",
			example: "image v2 fails-once\ncreate web health-check restart-condition=none update-order=start-first " +
				"update-failure-action=continue\nobserve 10s\nupdate web image=v2\nobserve 1m",
			loses: []rule{endsUpdated, sharesNoLonger},
			applies: func(c contest) bool {
				keptOldTask := c.soFar(func(c contest) bool { return c.updates() && c.ours.HealthyTasks() > c.ours.Healthy[c.imageName()] })
				continues := c.spec.Update.GetFailureAction() == api.UpdateConfig_CONTINUE
				isResumed := c.before != nil && c.before.swarm.Update == "paused"
				return c.startsFirst() && keptOldTask && (continues || isResumed || c.ours.HealthyTasks() > c.swarm.HealthyTasks())
			},
		},
	}
}

func forFullClusters() []tradeOff {
	swarmWasStuck := func(c contest) bool { return c.updates() && c.swarm.Update == "updating" }
	return []tradeOff{
		{
			name:    "host-port-stops-first",
			gain:    "A start-first update proceeds although no node has the host port free, where Swarm would wait forever.",
			cost:    "Each slot is down while its new task starts, and stays down if that task fails.",
			example: "image v2 boot=12s\ncreate web replicas=3 host-port=80 update-order=start-first\nobserve 10s\nupdate web image=v2\nobserve 1m",
			loses:   []rule{endsHealthy, servesAsLong},
			applies: func(c contest) bool { return c.hasHostPort() && c.startsFirst() && c.soFar(swarmWasStuck) },
		},
		{
			name: "updates-pass-pending-tasks",
			gain: "A service that has more replicas than the cluster has room for is updated, where Swarm may wait forever.",
			cost: "The tasks that run are replaced, even by a version that fails.",
			example: "node n1\nwait 1s\nimage v2 run=2s exit=1\ncreate web replicas=3 host-port=80 restart-condition=none\n" +
				"observe 10s\nupdate web image=v2\nobserve 1m",
			loses: []rule{servesAsLong},
			applies: func(c contest) bool {
				return c.soFar(func(c contest) bool {
					return slices.Contains(words(c.situation.swarm[world.Tasks]), "running/pending") && !c.updates()
				})
			},
		},
	}
}

// soFar reports whether something holds in this period or an earlier one. What it has caused lasts.
func (c contest) soFar(holds func(contest) bool) bool {
	return holds(c) || c.before != nil && c.before.soFar(holds)
}

func (c *situation) startsFirst() bool {
	return c.spec.Update.GetOrder() == api.UpdateConfig_START_FIRST
}

func (c *situation) hasHostPort() bool {
	return slices.ContainsFunc(c.spec.Endpoint.GetPorts(), func(p *api.PortConfig) bool { return p.PublishedPort != 0 })
}

func (c *situation) imageName() string { return c.spec.Task.GetContainer().Image }

// A trade-off that is no longer needed must leave the list and the manual.
func TestEachTradeOffIsNeeded(t *testing.T) {
	o := newOracle(t)
	for _, trade := range tradeOffs() {
		s, err := parse(trade.example)
		if err != nil {
			t.Fatal(err)
		}
		var (
			ours   = playOurs(t, s)
			faults []string
			shown  map[string]bool
		)
		for i := 0; i < plays && (len(faults) > 0 || !shown[trade.name]); i++ {
			faults, shown = judgeOutcomes(s, ours, o.play(t, s))
		}
		if len(faults) > 0 || !shown[trade.name] {
			t.Errorf("the example of %s needs the trade-offs %v, and has these breaches:\n%s", trade.name, shown, strings.Join(faults, "\n"))
		}
	}
}
