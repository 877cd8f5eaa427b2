package differential

import (
	"slices"

	"holdfast/api"
	"holdfast/test/differential/world"
)

// difference is an intended difference from Swarm. docs/services.md says what each one means for users.
type difference struct {
	name string
	// allows returns whether the difference can occur in a situation, and how far each aspect may then differ. Keep both narrow: what
	// they allow, the test cannot find.
	allows func(c *situation) (bool, bounds)
}

// differences returns the list of all intended differences.
func differences() []difference {
	return slices.Concat(inRestarts(), inUpdates(), inUpdateStatus(), inFailedUpdates(), inStatusAfterFailures(),
		inNodeLoss(), inMoves(), inJobs())
}

func inRestarts() []difference {
	return []difference{
		{"backoff", func(c *situation) (bool, bounds) {
			times := backedOff(c.restartDelay(), max(1, len(words(c.ours[world.Starts]))))
			b := bounds{world.StartedAt: times, world.EndedAt: times}
			if c.spec.Task.Restart.MaxAttempts == 0 {
				b.and(bounds{world.Created: less, world.Starts: less})
			}
			return c.failsSoon() && c.restartDelay() > 0 && !c.restarts(api.RestartPolicy_NONE), b
		}},
		{"attempts-are-kept", func(c *situation) (bool, bounds) {
			return c.spec.Task.Restart.MaxAttempts > 0 && c.has("update") && !c.updates(), fewerRuns()
		}},
		{"engine-restart", func(c *situation) (bool, bounds) {
			b := bounds{
				world.StartedAt: earlier(c.restartDelay()), world.History: renamed("shutdown/orphaned", "shutdown/failed", "shutdown/complete"),
			}
			if c.has("stop") && c.restarts(api.RestartPolicy_ON_FAILURE) {
				b = moreRuns().and(keepsRunning()).and(bounds{world.Copies: is("1")})
			}
			return c.has("start"), b
		}},
		{"one-copy", func(c *situation) (bool, bounds) {
			wait := later(c.stopTime() + 1)
			return c.swarm[world.Copies] == "2" && c.ours[world.Copies] == "1" && c.stopTime() > 0 &&
					(!c.updates() || c.config().Order == api.UpdateConfig_STOP_FIRST),
				bounds{world.Copies: less, world.StartedAt: wait, world.UpdatedAt: wait}
		}},
		{"restart-on-a-paused-node", func(c *situation) (bool, bounds) {
			return c.spec.GetGlobal() != nil && c.has("pause") && c.has("exit"), bounds{world.Tasks: added("running/failed")}
		}},
		{"history-ignores-attempts", func(c *situation) (bool, bounds) {
			return c.spec.Task.Restart.MaxAttempts > 0, bounds{world.History: func(ours, swarm []string) bool { return len(ours) != len(swarm) }}
		}},
		{"history-goes-with-its-slot", func(c *situation) (bool, bounds) {
			b := bounds{world.History: shorter}
			if c.losesNode() {
				b[world.Tasks] = renamed("remove/running", "shutdown/running")
			}
			return c.scalesDown(), b
		}},
	}
}

func inUpdates() []difference {
	return []difference{
		{"first-tasks-are-monitored", func(c *situation) (bool, bounds) {
			wait := later(c.monitor() - c.updateDelay())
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
			return idle, bounds{world.StartedAt: overSooner(0), world.UpdatedAt: overSooner(0)}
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
			b := fewerRuns()
			if c.has("elect") {
				b = bounds{world.Available: more, world.EndedAt: later(c.startTime()), world.UpdatedAt: later(c.startTime())}
			}
			return c.updates() && c.config().Order == api.UpdateConfig_START_FIRST && c.has("elect", "exit"), b
		}},
		{"host-port-stops-first", func(c *situation) (bool, bounds) {
			swarmWaits := len(c.spec.Endpoint.GetPorts()) > 0 && c.swarm[world.Starts] == ""
			return c.updates() && c.config().Order == api.UpdateConfig_START_FIRST && swarmWaits, moreRuns().and(bounds{
				world.Update: instead("completed", "updating"), world.UpdatedAt: longer, world.EndedAt: longer, world.History: longer,
				world.Available: less, world.Containers: renamed("v1", "v2"), world.Tasks: is("running/running"),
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
		{"same-spec-changes-nothing", func(c *situation) (bool, bounds) {
			if c.before == nil {
				return false, nil
			}
			return c.spec.Equal(c.before.spec), bounds{world.Update: instead(c.before.ours[world.Update], world.NoUpdate)}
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
			sooner := overSooner(0)
			if c.spec.Update.GetMaxFailureRatio() > 0 { // each tolerated failure is awaited before the next slot has its turn
				sooner = overSooner(int(c.spec.Update.MaxFailureRatio*float32(c.slots())) * c.image().Run)
			}
			times := bounds{world.StartedAt: sooner, world.EndedAt: sooner, world.UpdatedAt: sooner}
			return c.updateFails(), fewerRuns().and(keepsRunning()).and(times)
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
				world.Created: less, world.Starts: less, world.StartedAt: overSooner(0), world.EndedAt: overSooner(0),
				world.Containers: is(c.before.ours[world.Containers]), world.Tasks: is(c.before.ours[world.Tasks]),
			}
		}},
	}
}

func inStatusAfterFailures() []difference {
	return []difference{
		{"global-rollbacks-complete", func(c *situation) (bool, bounds) {
			return c.spec.GetGlobal() != nil && c.updateFails() && c.spec.Update.FailureAction == api.UpdateConfig_ROLLBACK &&
					c.ours[world.Containers] == c.before.ours[world.Containers],
				bounds{world.Update: instead("rollback_completed", "rollback_started", "completed")}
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
			return c.updates() && c.failsSoon(), b
		}},
		{"progress-deadline", func(c *situation) (bool, bounds) {
			stuck := c.before != nil && c.before.ours[world.Update] == "updating" && c.ours[world.Starts] == ""
			return stuck, bounds{world.Update: instead("paused", "updating")}
		}},
		{"scaling-resumes-no-update", func(c *situation) (bool, bounds) {
			return c.before != nil && c.before.ours[world.Update] == "paused" && c.has("update") && !c.updates(),
				fewerRuns().and(keepsRunning()).and(bounds{world.UpdatedAt: is("")})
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
			return c.losesNode() && c.count("cut", "kill", "stop") > 1, bounds{world.StartedAt: later(60 - c.restartDelay())}
		}},
		{"node-is-back-in-time", func(c *situation) (bool, bounds) {
			return c.has("cut") && c.has("heal") && c.ours[world.EndedAt] == "",
				fewerRuns().and(bounds{world.Available: more, world.Spread: noFuller})
		}},
		{"waits-for-its-node", func(c *situation) (bool, bounds) {
			b := bounds{world.Tasks: renamed("running/running", "shutdown/running")}
			if c.has("heal") {
				b = fewerRuns().and(keepsRunning())
			}
			return c.waitsForNode() && (c.losesNode() || c.before.losesNode() && c.has("heal")), b
		}},
		{"replace-after-never", func(c *situation) (bool, bounds) {
			return c.spec.NodeLoss.GetWait() && (c.losesNode() || c.before.losesNode()), fewerRuns().and(bounds{
				world.Containers: shorter, world.Tasks: apartFrom("shutdown/running"), world.History: shorter, world.Spread: noFuller,
			})
		}},
		{"removed-node", func(c *situation) (bool, bounds) {
			return c.has("remove-node") && !c.before.losesNode(),
				bounds{world.Containers: shorter, world.EndedAt: longer, world.StartedAt: earlier(c.restartDelay())}
		}},
	}
}

func inMoves() []difference {
	return []difference{
		{"drain-prepares-first", func(c *situation) (bool, bounds) {
			// Each task waits for those before it, up to the deadline of a drain through Docker's API.
			wait := later(min(30, sum(words(c.ours[world.Starts]))*(c.startTime()+c.stopTime()+3)))
			b := bounds{world.Available: more, world.StartedAt: wait, world.EndedAt: wait}
			if c.spec.Update.GetOrder() == api.UpdateConfig_START_FIRST {
				b.and(bounds{world.Copies: is("2"), world.StartedAt: shifted(-c.stopTime()-1, 30)})
			}
			return c.has("drain") && c.spec.GetReplicated() != nil, b
		}},
		{"drain-is-no-restart", func(c *situation) (bool, bounds) {
			return c.has("drain") && c.restarts(api.RestartPolicy_NONE), moreRuns().and(keepsRunning())
		}},
		{"eviction-is-no-failure", func(c *situation) (bool, bounds) {
			evicts := c.has("label") && !c.has("exit") && len(c.spec.Task.Placement.Constraints) > 0
			return evicts, bounds{world.History: renamed("shutdown/shutdown", "shutdown/rejected"), world.StartedAt: earlier(c.restartDelay())}
		}},
		{"start-deadline", func(c *situation) (bool, bounds) {
			return c.image().Pull > 30*60, bounds{world.Created: more}
		}},
		{"stays-with-its-volume", func(c *situation) (bool, bounds) {
			return c.hasVolume() && (c.updates() || c.has("heal")), bounds{world.Strayed: less}
		}},
	}
}

func inJobs() []difference {
	return []difference{
		{"jobs-ignore-labels", func(c *situation) (bool, bounds) {
			return c.isJob() && c.has("update") && c.before != nil && c.spec.Task.Equal(&c.before.spec.Task),
				fewerRuns().and(bounds{world.Tasks: shorter})
		}},
		{"jobs-have-a-history", func(c *situation) (bool, bounds) {
			if c.has("update") && c.before != nil { // the last run becomes history
				return c.isJob(), bounds{world.Tasks: is(c.before.ours[world.Tasks]), world.History: longer}
			}
			return c.isJob() && c.has("history") && c.has("exit"), bounds{world.History: shorter}
		}},
		{"jobs-leave-their-node", func(c *situation) (bool, bounds) {
			return c.spec.GetReplicatedJob() != nil && !c.restarts(api.RestartPolicy_NONE) && (c.losesNode() || c.has("drain")),
				moreRuns().and(bounds{
					world.Copies: is("1"), world.EndedAt: longer, world.Tasks: instead("complete/complete,shutdown/running", "complete/running"),
				})
		}},
		{"global-jobs-give-up", func(c *situation) (bool, bounds) {
			return c.spec.GetGlobalJob() != nil && c.spec.Task.Restart.MaxAttempts > 0 && c.failsSoon(),
				fewerRuns().and(bounds{world.Tasks: is("")})
		}},
	}
}
