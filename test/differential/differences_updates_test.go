package differential

import (
	"cmp"
	"slices"

	"holdfast/api"
	"holdfast/test/differential/world"
)

func inUpdates() []difference {
	return []difference{
		{"first-tasks-are-monitored", explanation{
			when:  "An update has several batches, and is not a rollback.",
			swarm: "Continues as soon as the first new tasks are running.",
			ours:  "Waits until the first new tasks have run for the monitor period, but at most 30 seconds.",
		}, func(c *situation) (bool, bounds) {
			wait := later(min(c.monitor(), 30) - c.updateDelay())
			if c.failsSoon() { // none outlasts the monitor period, so each batch is the first
				wait = later(c.slots() * c.image().Run)
			}
			waits := c.inBatches() && !c.has("rollback") && c.monitor() > c.updateDelay()
			return waits, bounds{world.StartedAt: wait, world.EndedAt: wait, world.UpdatedAt: wait}
		}},
		{"completes-sooner", explanation{
			when:  "An update has a delay.",
			swarm: "After the last task, waits for the delay and then for the monitor period.",
			ours:  "Lets the delay and the monitor period overlap.",
		}, func(c *situation) (bool, bounds) {
			return c.updates() && c.updateDelay() > 0, bounds{world.UpdatedAt: earlier(c.updateDelay() + 1)}
		}},
		{"idle-slots-first", explanation{
			when:  "Tasks with an outdated spec have failed.",
			swarm: "Replaces these tasks when the update reaches them, or after the restart delay.",
			ours:  "Replaces these tasks immediately.",
		}, func(c *situation) (bool, bounds) {
			idle := c.updates() && (c.has("exit") || c.before.ours[world.Containers] == "") && c.config().Parallelism > 0
			sooner := earlier(len(words(c.ours[world.Starts])) * (c.updateDelay() + c.startTime() + c.restartDelay() + 1))
			return idle, bounds{world.StartedAt: sooner, world.UpdatedAt: sooner}
		}},
		{"updates-keep-their-timers", explanation{
			when:  "A leader election or scaling interrupts an update.",
			swarm: "Discards the timers of the current update delay and monitor period.",
			ours:  "Keeps both timers.",
		}, func(c *situation) (bool, bounds) {
			wait := later(c.updateDelay())
			b := bounds{world.StartedAt: wait, world.EndedAt: wait, world.UpdatedAt: later(c.stopTime() + c.monitor())}
			if c.failsSoon() {
				b[world.Update] = instead("paused", "completed")
			}
			return c.updates() && (c.has("elect") || c.count("update") > 1), b
		}},
	}
}

func inStopFirstUpdates() []difference {
	return []difference{
		{"updates-prepare-first", explanation{
			when:  "A stop-first update replaces a running task, and is not a rollback.",
			swarm: "Stops the old task while it prepares the new one. The slot is down during the pull, and stays down if the pull fails.",
			ours:  "Stops the old task only [when the new one is prepared](orchestration.md#when-old-tasks-stop).",
		}, func(c *situation) (bool, bounds) {
			switch {
			case c.keptOldTasks() && c.has("rollback"): // no task has to be replaced
				return true, bounds{world.Created: is("0"), world.Starts: is(""), world.StartedAt: is(""), world.Available: exactly(c.slots())}
			case c.keptOldTasks(): // Swarm has lost them, and so has fewer to stop now
				return true, afterSlowPull(c).and(bounds{world.Available: more(c.slots()), world.EndedAt: longer(c.slots())})
			case !c.updates() || c.has("rollback") || c.startsFirst():
				return false, nil
			case c.image().Missing && c.updateFails():
				return true, afterFailedUpdate(c)
			case c.image().Missing: // all slots have had their turn
				n := c.slots()
				return true, bounds{
					world.Available: exactly(n), world.Copies: is("1"), world.EndedAt: is(""),
					world.Containers: is(c.before.ours[world.Containers]), world.Tasks: having(n, "running/running", n),
				}
			}
			return c.image().Pull > 0, afterSlowPull(c)
		}},
		{"updates-need-room", explanation{
			when:  "The new tasks of a replicated service fit on no node, even without the old ones.",
			swarm: "Stops the first old tasks, whose slots then stay down.",
			ours:  "Keeps the old tasks running while the update waits.",
		}, func(c *situation) (bool, bounds) {
			n, batch := c.slots(), int(c.config().GetParallelism())
			waitsInSwarm := c.swarm[world.Update] == "updating" && slices.Contains(words(c.swarm[world.Tasks]), "running/pending")
			if !waitsInSwarm || c.before == nil || c.spec.GetReplicated() == nil || c.startsFirst() {
				return false, nil
			}
			return true, bounds{
				world.Available: exactly(n), world.EndedAt: is(""),
				world.Containers: is(c.before.ours[world.Containers]), world.Tasks: having(n, "running/running", batch),
			}
		}},
	}
}

// afterSlowPull returns how the times of an update change if each batch is pulled before its old tasks stop, and not meanwhile. It includes
// the other differences in these times.
func afterSlowPull(c *situation) bounds {
	pull, batch := c.image().Pull, cmp.Or(int(c.config().GetParallelism()), c.slots(), 1)
	perBatch := min(pull, c.stopTime()+1)
	if c.keptOldTasks() {
		perBatch = c.stopTime() + 1
	}
	wait := (c.slots() + batch - 1) / batch * perBatch
	if c.inBatches() {
		wait += max(0, min(c.monitor(), 30)-c.updateDelay())
	}
	return bounds{world.StartedAt: later(wait), world.EndedAt: later(wait + pull), world.UpdatedAt: shifted(-c.updateDelay()-1, wait)}
}

func inStartFirstUpdates() []difference {
	return []difference{
		{"start-first-keeps-its-successor", explanation{
			when: "In a start-first update, the new task is not yet healthy. Then a leader election occurs, or the old task " +
				"crashes.",
			swarm: "Stops the old task too early, or starts a second new task.",
			ours:  "Waits for the new task.",
		}, func(c *situation) (bool, bounds) {
			b := fewerRuns(c.count("exit"))
			if c.has("elect") {
				wait := later(c.startTime())
				b = bounds{world.Available: exactly(c.slots()), world.EndedAt: wait, world.UpdatedAt: wait}
			}
			return c.updates() && c.config().Order == api.UpdateConfig_START_FIRST && c.has("elect", "exit"), b
		}},
		{"start-first-keeps-the-first-batch", explanation{
			when:  "The first new tasks of a start-first update are running, and share no writable volume with the old ones.",
			swarm: "Stops their old tasks immediately, and so loses them if the new tasks exit.",
			ours:  "Keeps the old tasks until the new ones have run for the monitor period, but at most 30 seconds.",
		}, func(c *situation) (bool, bounds) {
			if !c.updates() || c.spec.Update.GetOrder() != api.UpdateConfig_START_FIRST || c.hasVolume() {
				return false, nil
			}
			b := bounds{world.EndedAt: later(min(c.monitor(), 30))}
			if c.failsSoon() { // Swarm loses old tasks, and creates others in their place
				b = b.and(keepsRunning(c.slots())).and(bounds{world.Created: less(3 * c.slots()), world.Tasks: moreRunning(c.slots())})
			}
			return true, b
		}},
		{"host-port-stops-first", explanation{
			when:  "In a start-first update, a task publishes a port in `host` mode, and that port is not free on any other node.",
			swarm: "Waits indefinitely.",
			ours:  "Stops the old task first, and reports this in the update status.",
		}, func(c *situation) (bool, bounds) {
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
		{"nothing-left-to-update", explanation{
			when:  "A rollback finds no task to replace.",
			swarm: "Waits for the monitor period.",
			ours:  "Completes the rollback immediately.",
		}, func(c *situation) (bool, bounds) {
			return c.has("rollback") && c.ours[world.Created] == "0", bounds{world.UpdatedAt: earlier(c.monitor())}
		}},
		{"nodes-fail-no-update", explanation{
			when:  "The node of a new task is drained or lost during the monitor period.",
			swarm: "Marks the update as failed if the node was drained. Does not monitor the replacement task.",
			ours:  "Monitors the replacement task.",
		}, func(c *situation) (bool, bounds) {
			return c.updates() && !c.failsSoon() && (c.has("drain") || c.losesNode()),
				bounds{world.Update: instead("completed", "paused"), world.UpdatedAt: later(c.monitor())}
		}},
		{"exit-0-is-no-failure", explanation{
			when: "A new task exits with code 0, and is not restarted. Its service runs to an end, and " +
				"[is not a server](orchestration.md#when-an-update-fails).",
			swarm: "Fails the update.",
			ours:  "Completes the update.",
		}, func(c *situation) (bool, bounds) {
			return c.updates() && c.image().Run > 0 && c.image().Exit == 0 && !c.restarts(api.RestartPolicy_ANY) && !c.wasServer(),
				bounds{world.Update: instead("completed", "paused")}
		}},
	}
}

func inFailedUpdates() []difference {
	return []difference{
		{"failed-updates-stop-at-once", explanation{
			when:  "The new tasks of an update fail.",
			swarm: "May replace more tasks before it pauses or rolls back the update.",
			ours:  "Pauses or rolls back the update immediately.",
		}, func(c *situation) (bool, bounds) {
			if !c.updateFails() {
				return false, nil
			}
			return true, afterFailedUpdate(c)
		}},
		{"failed-task-stays-visible", explanation{
			when:  "A new task fails permanently, and the history limit is 1.",
			swarm: "May delete the task, including its error message.",
			ours:  "Keeps the task.",
		}, func(c *situation) (bool, bounds) {
			onlyTheNewTasks := func(ours, _ []string) bool {
				return len(ours) == number(c.ours[world.Created]) && apartFrom("shutdown/failed", "shutdown/rejected")(ours, nil)
			}
			return c.updates() && c.failsSoon() && c.historyLimit() == 1, bounds{world.History: onlyTheNewTasks}
		}},
		{"continue-tries-each-slot-once", explanation{
			when:  "New tasks fail before they are running, the failure action is `continue`, and the restart condition is `none`.",
			swarm: "Retries the slots. With start-first, it retries them indefinitely.",
			ours:  "Honors the restart condition.",
		}, func(c *situation) (bool, bounds) {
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
		{"global-rollbacks-complete", explanation{
			when:  "A global service is rolled back after all its tasks have ended.",
			swarm: "Stays at `rollback_started`, or reports `completed`.",
			ours:  "Reports `rollback_completed`.",
		}, func(c *situation) (bool, bounds) {
			if c.spec.GetGlobal() == nil || c.before == nil {
				return false, nil
			}
			automatic := c.updateFails() && c.spec.Update.FailureAction == api.UpdateConfig_ROLLBACK
			restored := automatic && c.ours[world.Containers] == c.before.ours[world.Containers]
			byHand := c.has("rollback") && c.before.updateFails() && c.ours[world.Containers] == c.swarm[world.Containers]
			return restored || byHand, bounds{world.Update: instead("rollback_completed", "rollback_started", "completed")}
		}},
		{"completed-means-running", explanation{
			when:  "No task is running after a rollback, or after an update with the failure action `continue`.",
			swarm: "Reports the rollback or update as completed.",
			ours:  "Reports it as completed only when the tasks are running.",
		}, func(c *situation) (bool, bounds) {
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
		{"progress-deadline", explanation{
			when:  "An update with `--update-progress-deadline` makes no progress.",
			swarm: "Has no such option, and waits indefinitely.",
			ours:  "Reports what the update is waiting for, and fails the update at the deadline.",
		}, func(c *situation) (bool, bounds) {
			stuck := c.before != nil && c.before.ours[world.Update] == "updating" && c.ours[world.Starts] == ""
			return stuck && c.config().GetProgressDeadline() != nil, bounds{world.Update: instead("paused", "updating")}
		}},
		{"held-updates-do-not-spread", explanation{
			when:  "A service with a paused update and old tasks is scaled, or one of its old tasks ends.",
			swarm: "Creates the new task with the new spec. Scaling also resumes the update.",
			ours:  "Creates the new task with the spec from before the update, and does not resume the update.",
		}, func(c *situation) (bool, bounds) {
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
