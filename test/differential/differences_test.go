package differential

import (
	"slices"
	"strconv"

	"holdfast/api"
	"holdfast/internal/kinds"
	"holdfast/test/differential/world"
)

// difference is an intended difference from Swarm. docs/differences.md says what each one means for users.
type difference struct {
	name string
	// allows returns whether the difference can occur in a situation, and how far each aspect may then differ. Keep both narrow: what
	// they allow, the test cannot find.
	allows func(c *situation) (bool, bounds)
}

// differences returns the list of all intended differences.
func differences() []difference {
	return slices.Concat(inRestarts(), inHistory(), inUpdates(), inUpdateStatus(), inFailedUpdates(), inStatusAfterFailures(),
		inHeldUpdates(), inNodeLoss(), inMoves(), inJobs())
}

func inRestarts() []difference {
	return []difference{
		{"backoff", func(c *situation) (bool, bounds) {
			most := int(c.spec.RestartMaxDelay.GetSeconds())
			times := backedOff(c.restartDelay(), most, max(1, len(words(c.ours[world.Starts]))))
			starts := len(words(c.ours[world.StartedAt])) // each is judged by its time
			return c.failsSoon() && most > c.restartDelay(), bounds{
				world.StartedAt: times, world.EndedAt: times, world.Starts: between(starts, starts), world.Created: between(starts, starts+1),
			}
		}},
		{"attempts-are-kept", func(c *situation) (bool, bounds) {
			attempts := int(c.spec.Task.Restart.MaxAttempts)
			return attempts > 0 && c.has("update") && !c.updates(), fewerRuns(attempts - 1)
		}},
		{"engine-restart", func(c *situation) (bool, bounds) {
			b := bounds{
				world.StartedAt: earlier(c.restartDelay()), world.History: renamed("shutdown/orphaned", "shutdown/failed", "shutdown/complete"),
			}
			if c.has("stop") && c.restarts(api.RestartPolicy_ON_FAILURE) {
				b = moreRuns(c.onOneNode()).and(keepsRunning(c.onOneNode())).and(bounds{world.Copies: is("1")})
			}
			return c.has("start"), b
		}},
		{"one-copy", func(c *situation) (bool, bounds) {
			wait := later(c.stopTime() + 1)
			stopsFirst := !c.updates() || c.config().Order == api.UpdateConfig_STOP_FIRST
			if c.updateFails() && c.rollsBack() && c.spec.Rollback.Order == api.UpdateConfig_STOP_FIRST && c.ours[world.Copies] == "2" {
				// The copy that a start-first update has replaced may still be stopping when the rollback begins.
				return c.stopTime() > 0, bounds{world.StartedAt: wait}
			}
			return c.swarm[world.Copies] == "2" && c.ours[world.Copies] == "1" && c.stopTime() > 0 && stopsFirst,
				bounds{world.Copies: is("1"), world.StartedAt: wait, world.UpdatedAt: wait}
		}},
		{"restart-on-a-paused-node", func(c *situation) (bool, bounds) {
			return c.spec.GetGlobal() != nil && c.has("pause") && c.has("exit"), bounds{world.Tasks: added(c.count("exit"), "running/failed")}
		}},
	}
}

func inHistory() []difference {
	return []difference{
		{"history-is-not-cut-to-attempts", func(c *situation) (bool, bounds) {
			attempts, limit := int(c.spec.Task.Restart.MaxAttempts), c.historyLimit()
			slots := max(1, c.slots(), len(words(c.ours[world.Starts])))
			// The slot has as many tasks as it has had, up to the limit.
			kept := func(ours, swarm []string) bool {
				all := len(ours) + len(words(c.ours[world.Tasks]))
				keepsAll := all == c.createdSoFar() && (limit < 0 || all <= slots*limit)
				return len(ours) > len(swarm) && (keepsAll || all == slots*limit)
			}
			return attempts > 0 && (limit < 0 || limit > attempts+1), bounds{world.History: kept}
		}},
		{"history-goes-with-its-slot", func(c *situation) (bool, bounds) {
			if !c.scalesDown() {
				return false, nil
			}
			removed := int(c.before.spec.GetReplicated().Replicas - c.spec.GetReplicated().Replicas)
			b := bounds{world.History: shorter(removed * c.createdSoFar())}
			if c.historyLimit() > 0 {
				b[world.History] = shorter(removed * c.historyLimit())
			}
			if c.losesNode() {
				b[world.Tasks] = renamed("remove/running", "shutdown/running")
			}
			return true, b
		}},
	}
}

func inUpdates() []difference {
	return []difference{
		{"first-tasks-are-monitored", func(c *situation) (bool, bounds) {
			wait := later(min(c.monitor(), 30) - c.updateDelay())
			if c.failsSoon() { // none outlasts the monitor period, so each batch is the first
				wait = later(c.slots() * c.image().Run)
			}
			return c.inBatches() && c.monitor() > c.updateDelay(), bounds{world.StartedAt: wait, world.EndedAt: wait, world.UpdatedAt: wait}
		}},
		{"completes-sooner", func(c *situation) (bool, bounds) {
			return c.updates() && c.updateDelay() > 0, bounds{world.UpdatedAt: earlier(c.updateDelay() + 1)}
		}},
		{"idle-slots-first", func(c *situation) (bool, bounds) {
			idle := c.updates() && (c.has("exit") || c.before.ours[world.Containers] == "") && c.config().Parallelism > 0
			sooner := earlier(len(words(c.ours[world.Starts])) * (c.updateDelay() + c.startTime() + c.restartDelay() + 1))
			return idle, bounds{world.StartedAt: sooner, world.UpdatedAt: sooner}
		}},
		{"updates-keep-their-timers", func(c *situation) (bool, bounds) {
			wait := later(c.updateDelay())
			b := bounds{world.StartedAt: wait, world.EndedAt: wait, world.UpdatedAt: later(c.stopTime() + c.monitor())}
			if c.failsSoon() {
				b[world.Update] = instead("paused", "completed")
			}
			return c.updates() && (c.has("elect") || c.count("update") > 1), b
		}},
		{"start-first-keeps-its-successor", func(c *situation) (bool, bounds) {
			b := fewerRuns(c.count("exit"))
			if c.has("elect") {
				wait := later(c.startTime())
				b = bounds{world.Available: exactly(c.slots()), world.EndedAt: wait, world.UpdatedAt: wait}
			}
			return c.updates() && c.config().Order == api.UpdateConfig_START_FIRST && c.has("elect", "exit"), b
		}},
		{"start-first-keeps-the-first-batch", func(c *situation) (bool, bounds) {
			if !c.updates() || c.spec.Update.GetOrder() != api.UpdateConfig_START_FIRST {
				return false, nil
			}
			b := bounds{world.EndedAt: later(min(c.monitor(), 30))}
			if c.failsSoon() { // Swarm loses old tasks, and creates others in their place
				b = b.and(keepsRunning(c.slots())).and(bounds{world.Created: less(3 * c.slots()), world.Tasks: moreRunning(c.slots())})
			}
			return true, b
		}},
		{"host-port-stops-first", func(c *situation) (bool, bounds) {
			n := c.slots()
			swarmWaits := len(c.spec.Endpoint.GetPorts()) > 0 && c.swarm[world.Starts] == ""
			return c.updates() && c.config().Order == api.UpdateConfig_START_FIRST && swarmWaits, moreRuns(n).and(bounds{
				world.Update: instead("completed", "updating"), world.EndedAt: longer(n), world.Available: exactly(n - 1),
				world.Containers: having(n, c.spec.Task.GetContainer().Image, 0), world.Tasks: having(n, "running/running", 0),
			})
		}},
	}
}

func inUpdateStatus() []difference {
	return []difference{
		{"nothing-left-to-update", func(c *situation) (bool, bounds) {
			if c.has("rollback") {
				return c.ours[world.Created] == "0", bounds{world.UpdatedAt: earlier(c.monitor())}
			}
			return c.updates() && c.scalesDown() && c.ours[world.Tasks] == "", bounds{world.Update: instead("completed", world.NoUpdate)}
		}},
		{"nodes-fail-no-update", func(c *situation) (bool, bounds) {
			return c.updates() && !c.failsSoon() && (c.has("drain") || c.losesNode()),
				bounds{world.Update: instead("completed", "paused"), world.UpdatedAt: later(c.monitor())}
		}},
		{"exit-0-is-no-failure", func(c *situation) (bool, bounds) {
			return c.updates() && c.image().Run > 0 && c.image().Exit == 0 && !c.restarts(api.RestartPolicy_ANY),
				bounds{world.Update: instead("completed", "paused")}
		}},
	}
}

func inFailedUpdates() []difference {
	return []difference{
		{"failed-updates-stop-at-once", func(c *situation) (bool, bounds) {
			if !c.updateFails() {
				return false, nil
			}
			return true, afterFailedUpdate(c)
		}},
		{"failed-task-stays-visible", func(c *situation) (bool, bounds) {
			onlyTheNewTasks := func(ours, _ []string) bool {
				return len(ours) == number(c.ours[world.Created]) && apartFrom("shutdown/failed", "shutdown/rejected")(ours, nil)
			}
			return c.updates() && c.failsSoon() && c.historyLimit() == 1, bounds{world.History: onlyTheNewTasks}
		}},
		{"continue-tries-each-slot-once", func(c *situation) (bool, bounds) {
			if !c.updates() || !c.failsSoon() || c.spec.Update.FailureAction != api.UpdateConfig_CONTINUE {
				return false, nil
			}
			return c.restarts(api.RestartPolicy_NONE) && number(c.ours[world.Created]) == c.slots(), bounds{
				world.Created: exactly(c.slots()), world.Starts: having(c.slots(), "1", 0),
				world.StartedAt: overSooner(0), world.EndedAt: overSooner(0),
				world.Containers: is(c.before.ours[world.Containers]), world.Tasks: is(c.before.ours[world.Tasks]),
			}
		}},
	}
}

// afterFailedUpdate returns what an update to a failing image must leave behind. It follows from the update config alone.
func afterFailedUpdate(c *situation) bounds {
	failed, lost := c.failedSlots(), c.lostSlots()
	old, looping, restored := c.slots()-lost, 0, 0
	switch {
	case c.rollsBack():
		old, restored = c.slots(), lost
	case !c.restarts(api.RestartPolicy_NONE):
		looping = failed
	}
	// Slots whose failure is tolerated restart, too, until the update fails.
	most := failed + restored + failed*c.restartsPerSlot()
	if c.rollsBack() && c.spec.Update.MaxFailureRatio == 0 {
		most = failed + restored
	}
	// Each tolerated failure is awaited before the next slot has its turn.
	sooner := overSooner(int(c.spec.Update.MaxFailureRatio*float32(c.slots())) * c.image().Run)
	b := bounds{
		world.Renewed: exactly(failed), world.Available: exactly(c.slots() - lost), world.Created: within(failed+restored, most),
		world.Starts: between(restored, most), world.StartedAt: sooner, world.EndedAt: sooner, world.UpdatedAt: sooner,
		world.Containers: having(old, c.ranBefore().spec.Task.GetContainer().Image, looping),
		world.Tasks: func(ours, _ []string) bool { // a slot that restarts has a task in any state
			return len(ours) == old+looping && (looping > 0 || having(old, "running/running", 0)(ours, nil))
		},
	}
	if c.image().Missing || c.spec.Update.Order == api.UpdateConfig_STOP_FIRST {
		b[world.Copies] = is("1")
	}
	return b
}

func inStatusAfterFailures() []difference {
	return []difference{
		{"global-rollbacks-complete", func(c *situation) (bool, bounds) {
			if c.spec.GetGlobal() == nil || c.before == nil {
				return false, nil
			}
			automatic := c.updateFails() && c.spec.Update.FailureAction == api.UpdateConfig_ROLLBACK
			restored := automatic && c.ours[world.Containers] == c.before.ours[world.Containers]
			byHand := c.has("rollback") && c.before.updateFails() && c.ours[world.Containers] == c.swarm[world.Containers]
			return restored || byHand, bounds{world.Update: instead("rollback_completed", "rollback_started", "completed")}
		}},
		{"completed-means-running", func(c *situation) (bool, bounds) {
			b := bounds{}
			switch idle := c.ours[world.Containers] == ""; {
			case idle && c.rollsBack():
				b[world.Update] = instead("rollback_paused", "rollback_completed")
			case c.rollsBack() && c.before != nil:
				b[world.UpdatedAt] = later(c.stopTime() + c.before.startTime() + max(c.monitor(), c.updateDelay()) + 1)
			case c.config().GetFailureAction() == api.UpdateConfig_CONTINUE:
				b[world.Update] = instead("updating", "completed")
			}
			if c.has("rollback") && c.before.ours[world.Containers] == "" { // Swarm has nothing to stop, and reports that at once
				return true, bounds{world.UpdatedAt: later(c.startTime() + max(c.monitor(), c.updateDelay()))}
			}
			return c.updates() && c.failsSoon(), b
		}},
	}
}

func inHeldUpdates() []difference {
	return []difference{
		{"progress-deadline", func(c *situation) (bool, bounds) {
			stuck := c.before != nil && c.before.ours[world.Update] == "updating" && c.ours[world.Starts] == ""
			return stuck && c.config().GetProgressDeadline() != nil, bounds{world.Update: instead("paused", "updating")}
		}},
		{"held-updates-do-not-spread", func(c *situation) (bool, bounds) {
			if c.before == nil || c.before.ours[world.Update] != "paused" || c.updates() {
				return false, nil
			}
			// Each slot that has crashed or was added runs the earlier image, and nothing else changes.
			n := c.count("exit") + int(c.spec.GetReplicated().GetReplicas()-c.before.spec.GetReplicated().GetReplicas())
			old := c.slots() + n - c.count("exit")
			return true, bounds{
				world.Created: exactly(n), world.Starts: having(n, "1", 0), world.Copies: is("1"), world.UpdatedAt: is(""),
				world.StartedAt: func(ours, _ []string) bool { return len(ours) == n },
				world.EndedAt:   func(ours, _ []string) bool { return len(ours) == c.count("exit") },
				world.Available: exactly(c.slots() - c.count("exit")), world.Tasks: having(old, "running/running", 0),
				world.Containers: having(old, c.before.ranBefore().spec.Task.GetContainer().Image, 0),
			}
		}},
	}
}

func inNodeLoss() []difference {
	return []difference{
		{"no-restart-delay-for-lost-nodes", func(c *situation) (bool, bounds) {
			saved := c.restartDelay() - 5
			if c.has("exit") { // the lost task was waiting for its restart delay, which Swarm begins again
				saved = c.restartDelay()
			}
			return c.losesNode() && saved > 0, bounds{world.StartedAt: earlier(saved)}
		}},
		{"mass-outage", func(c *situation) (bool, bounds) {
			canWait := c.hasVolume() || len(words(c.before.spreadAtEnd())) > c.count("cut", "kill", "stop")
			return c.losesNode() && c.count("cut", "kill", "stop") > 1 && canWait, bounds{world.StartedAt: later(60 - c.restartDelay())}
		}},
		{"node-is-back-in-time", func(c *situation) (bool, bounds) {
			return c.has("cut") && c.has("heal") && c.ours[world.EndedAt] == "",
				fewerRuns(c.onOneNode()).and(bounds{world.Available: exactly(c.slots()), world.Spread: is(c.before.spreadAtEnd())})
		}},
		{"waits-for-its-node", func(c *situation) (bool, bounds) {
			return c.waitsForNode() && c.before.losesNode() && c.has("heal"), fewerRuns(c.onOneNode()).and(keepsRunning(c.onOneNode()))
		}},
		{"replace-after-never", func(c *situation) (bool, bounds) {
			n := c.onOneNode()
			return c.spec.NodeLoss.GetWait() && (c.losesNode() || c.before.losesNode()), fewerRuns(n).and(bounds{
				world.Containers: shorter(n), world.Tasks: reversed(added(n, "running/running")), world.History: shorter(n),
				world.Spread: is(c.before.spreadAtEnd()),
			})
		}},
		{"removed-node", func(c *situation) (bool, bounds) {
			n := c.onOneNode()
			return c.has("remove-node") && !c.before.losesNode(),
				bounds{world.Containers: shorter(n), world.EndedAt: longer(n), world.StartedAt: earlier(c.restartDelay())}
		}},
	}
}

func inMoves() []difference {
	return []difference{
		{"drain-prepares-first", func(c *situation) (bool, bounds) {
			// Each task waits for those before it, up to the deadline of a drain through Docker's API.
			wait := later(min(30, sum(words(c.ours[world.Starts]))*(c.startTime()+c.stopTime()+3)))
			b := bounds{world.Available: more(c.onOneNode()), world.StartedAt: wait, world.EndedAt: wait}
			if c.spec.Update.GetOrder() == api.UpdateConfig_START_FIRST {
				b.and(bounds{world.Available: exactly(c.slots()), world.Copies: is("2"), world.StartedAt: shifted(-c.stopTime()-1, 30)})
			}
			return c.has("drain") && c.spec.GetReplicated() != nil, b
		}},
		{"eviction-is-no-failure", func(c *situation) (bool, bounds) {
			evicts := c.has("label") && !c.has("exit") && len(c.spec.Task.Placement.Constraints) > 0
			return evicts, bounds{world.History: renamed("shutdown/shutdown", "shutdown/rejected"), world.StartedAt: earlier(c.restartDelay())}
		}},
		{"start-deadline", func(c *situation) (bool, bounds) {
			deadline := int(c.spec.StartDeadline.GetSeconds())
			return deadline > 0 && c.image().Pull > deadline, bounds{world.Created: exactly(1 + c.seconds()/max(1, deadline))}
		}},
		{"stays-with-its-volume", func(c *situation) (bool, bounds) {
			if !c.hasVolume() || c.before == nil {
				return false, nil
			}
			// No slot leaves its node, and those that have left a node that was cut off return to it.
			b := bounds{world.Strayed: is(c.before.ours[world.Strayed]), world.Spread: is(c.before.spreadAtEnd())}
			if c.has("heal", "start") && c.before.losesNode() {
				b = bounds{world.Strayed: is(c.before.before.ours[world.Strayed]), world.Spread: is(c.before.before.spreadAtEnd())}
			}
			if away := number(c.before.ours[world.Strayed]); c.has("start") && c.before.has("kill") { // each needs a new container there
				b.and(moreRuns(away)).and(bounds{world.EndedAt: longer(away), world.Available: less(away)})
			}
			return true, b
		}},
	}
}

func inJobs() []difference {
	return []difference{
		{"stacks-repeat-no-job", func(c *situation) (bool, bounds) {
			if c.before == nil || c.spec.Annotations.Labels[kinds.StackLabel] == "" {
				return false, nil
			}
			return c.isJob() && c.has("update") && c.spec.Task.Equal(&c.before.spec.Task), bounds{
				world.Created: is("0"), world.Copies: is("0"), world.Starts: is(""), world.StartedAt: is(""), world.EndedAt: is(""),
				world.Tasks: is(c.before.ours[world.Tasks]),
			}
		}},
		{"jobs-have-a-history", func(c *situation) (bool, bounds) {
			if c.has("update") && c.before != nil { // the last run becomes history
				last := c.before.ours[world.Tasks]
				return c.isJob(), bounds{world.Tasks: is(last), world.History: longer(len(words(last)))}
			}
			return c.isJob() && c.has("history") && c.has("exit"), bounds{world.History: shorter(c.count("exit"))}
		}},
		{"jobs-leave-their-node", func(c *situation) (bool, bounds) {
			n := c.onOneNode()
			return c.spec.GetReplicatedJob() != nil && !c.restarts(api.RestartPolicy_NONE) && (c.losesNode() || c.has("drain")),
				moreRuns(n).and(bounds{
					world.Copies: is("1"), world.EndedAt: longer(n), world.Tasks: instead("complete/complete,shutdown/running", "complete/running"),
				})
		}},
		{"global-jobs-give-up", func(c *situation) (bool, bounds) {
			slots, runs := len(words(c.ours[world.Starts])), int(c.spec.Task.Restart.MaxAttempts)+1
			return c.spec.GetGlobalJob() != nil && runs > 1 && c.failsSoon(), bounds{
				world.Created: exactly(slots * runs), world.Starts: having(slots, strconv.Itoa(runs), 0),
				world.StartedAt: prefix, world.EndedAt: prefix, world.Tasks: is(""),
			}
		}},
	}
}
