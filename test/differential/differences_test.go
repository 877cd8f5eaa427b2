package differential

import (
	"slices"
	"strconv"

	"holdfast/api"
	"holdfast/internal/model/kinds"
	"holdfast/test/differential/world"
)

// difference is an intended difference from Swarm. TestReference writes the list to the manual.
type difference struct {
	name string
	explanation
	// allows returns whether the difference can occur in a situation, and how far each aspect may then differ. Keep both narrow: what
	// they allow, the test cannot find.
	allows func(c *situation) (bool, bounds)
}

// explanation describes a difference to users, in Markdown.
type explanation struct {
	when  string // the situation
	swarm string // what Swarm does in it
	ours  string // what Holdfast does in it
}

// differences returns the list of all intended differences.
func differences() []difference {
	return slices.Concat(inRestarts(), inHistory(), inUpdates(), inStopFirstUpdates(), inStartFirstUpdates(), inUpdateStatus(),
		inFailedUpdates(), inStatusAfterFailures(), inHeldUpdates(), inNodeLoss(), inMoves(), inData(), inJobs())
}

func inRestarts() []difference {
	return []difference{
		{"backoff", explanation{
			when:  "A service has `--restart-max-delay`, and its tasks repeatedly fail less than a minute after they start.",
			swarm: "Has no such option, and always restarts tasks after the same delay.",
			ours:  "Doubles the restart delay, up to the given maximum.",
		}, func(c *situation) (bool, bounds) {
			most := int(c.spec.RestartMaxDelay.GetSeconds())
			times := backedOff(c.restartDelay(), most, max(1, len(words(c.ours[world.Starts]))))
			starts := len(words(c.ours[world.StartedAt])) // each is judged by its time
			return c.failsSoon() && most > c.restartDelay(), bounds{
				world.StartedAt: times, world.EndedAt: times, world.Starts: between(starts, starts), world.Created: between(starts, starts+1),
			}
		}},
		{"attempts-are-kept", explanation{
			when:  "A service with `max_attempts` is scaled.",
			swarm: "Resets the count of restart attempts.",
			ours:  "Keeps the count of restart attempts.",
		}, func(c *situation) (bool, bounds) {
			attempts := int(c.spec.Task.Restart.MaxAttempts)
			return attempts > 0 && c.has("update") && !c.updates(), fewerRuns(attempts - 1)
		}},
		{"engine-restart", explanation{
			when:  "Containers stop because their engine stops.",
			swarm: "Applies the restart policy, so a service with `on-failure` can lose a task.",
			ours:  "Sets the state of the tasks to `orphaned`. Replaces them immediately, unless the restart condition is `none`.",
		}, func(c *situation) (bool, bounds) {
			b := bounds{
				world.StartedAt: earlier(c.restartDelay()), world.History: renamed("shutdown/orphaned", "shutdown/failed", "shutdown/complete"),
			}
			if c.has("stop") && c.restarts(api.RestartPolicy_ON_FAILURE) {
				b = moreRuns(c.onOneNode()).and(keepsRunning(c.onOneNode())).and(bounds{world.Copies: is("1")})
			}
			return c.has("start"), b
		}},
		{"one-copy", explanation{
			when: "The update order is stop-first, and the previous task in a slot is still stopping.",
			swarm: "Waits at most a minute, and then starts the next task. Scaling, a second update, an eviction or a leader " +
				"election cuts this wait short.",
			ours: "Waits for the previous task to stop, even if this takes the whole stop grace period. If the engine has not " +
				"reported by then that the task has stopped, Holdfast waits one more minute.",
		}, func(c *situation) (bool, bounds) {
			wait := later(c.stopTime() + 1)
			stopsFirst := !c.updates() || c.config().Order == api.UpdateConfig_STOP_FIRST
			if c.updateFails() && c.rollsBack() && c.spec.Rollback.Order == api.UpdateConfig_STOP_FIRST && c.ours[world.Copies] == "2" {
				// The copy that a start-first update has replaced may still be stopping when the rollback begins.
				return c.stopTime() > 0, bounds{world.StartedAt: wait}
			}
			return c.swarm[world.Copies] == "2" && c.ours[world.Copies] == "1" && c.stopTime() > 0 && stopsFirst,
				bounds{world.Copies: is("1"), world.StartedAt: wait, world.UpdatedAt: wait}
		}},
		{"starts-when-prepared", explanation{
			when:  "A task's wait ends while its engine is still preparing it.",
			swarm: "Interrupts the engine, which may reject the task if it uses containerd's image store.",
			ours:  "Starts the task once the engine has reported it as ready.",
		}, func(c *situation) (bool, bounds) {
			wait := later(len(words(c.ours[world.StartedAt]))) // a report and its answer take a tick here
			return c.has("rollback") && c.image().Pull > c.stopTime(), bounds{world.StartedAt: wait, world.EndedAt: wait, world.UpdatedAt: wait}
		}},
		{"restart-on-a-paused-node", explanation{
			when:  "A task of a global service ends on a paused node.",
			swarm: "Sets the desired state of the task to `shutdown` immediately.",
			ours:  "Sets the desired state to `shutdown` when it can replace the task.",
		}, func(c *situation) (bool, bounds) {
			return c.spec.GetGlobal() != nil && c.has("pause") && c.has("exit"), bounds{world.Tasks: added(c.count("exit"), "running/failed")}
		}},
	}
}

func inHistory() []difference {
	return []difference{
		{"history-is-not-cut-to-attempts", explanation{
			when:  "The history limit is higher than `max_attempts` plus one.",
			swarm: "Keeps only `max_attempts` plus one tasks in each slot.",
			ours:  "Keeps tasks up to the history limit.",
		}, func(c *situation) (bool, bounds) {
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
		{"lost-task-goes-with-its-slot", explanation{
			when:  "A service is scaled down while a node is down.",
			swarm: "Keeps the task on that node in its history.",
			ours:  "Deletes that task when it has stopped, like the other running tasks of the removed slots.",
		}, func(c *situation) (bool, bounds) {
			return c.scalesDown() && c.losesNode(), bounds{world.Tasks: renamed("remove/running", "shutdown/running")}
		}},
	}
}

func inNodeLoss() []difference {
	return []difference{
		{"no-restart-delay-for-lost-nodes", explanation{
			when:  "A node is down.",
			swarm: "Replaces the tasks of the node after the restart delay.",
			ours:  "Waits at most 5 seconds before it replaces the tasks.",
		}, func(c *situation) (bool, bounds) {
			saved := c.restartDelay() - 5
			if c.has("exit") { // the lost task was waiting for its restart delay, which Swarm begins again
				saved = c.restartDelay()
			}
			return c.losesNode() && saved > 0, bounds{world.StartedAt: earlier(saved)}
		}},
		{"mass-outage", explanation{
			when: "Most nodes go down at the same time. The difference applies to jobs, to services with caches, and to services " +
				"that still run on a remaining node.",
			swarm: "Moves all tasks of these nodes to the remaining nodes.",
			ours: "Waits a minute before it moves the tasks, because the nodes may still be running and only the managers may have " +
				"lost their connection.",
		}, func(c *situation) (bool, bounds) {
			canWait := c.hasVolume() || len(words(c.before.spreadAtEnd())) > c.count("cut", "kill", "stop")
			return c.losesNode() && c.count("cut", "kill", "stop") > 1 && canWait, bounds{world.StartedAt: later(60 - c.restartDelay())}
		}},
		{"node-is-back-in-time", explanation{
			when:  "A node returns before the successors of its tasks have started.",
			swarm: "Replaces the tasks of the node anyway.",
			ours:  "Keeps the tasks of the node.",
		}, func(c *situation) (bool, bounds) {
			return c.has("cut") && c.has("heal") && c.ours[world.EndedAt] == "",
				fewerRuns(c.onOneNode()).and(bounds{world.Available: exactly(c.slots()), world.Spread: is(c.before.spreadAtEnd())})
		}},
		{"waits-for-its-node", explanation{
			when:  "A node that was down returns. One of its tasks belongs to a global service, or has the restart condition `none`.",
			swarm: "Stops the task.",
			ours:  "Lets the task keep running.",
		}, func(c *situation) (bool, bounds) {
			return c.waitsForNode() && c.before.losesNode() && c.has("heal"), fewerRuns(c.onOneNode()).and(keepsRunning(c.onOneNode()))
		}},
		{"replace-after-never", explanation{
			when:  "The node of a task with `--replace-after never` is down.",
			swarm: "Has no such option, and starts a second copy of the task.",
			ours:  "Waits for the node to return.",
		}, func(c *situation) (bool, bounds) {
			n := c.onOneNode()
			return c.spec.NodeLoss.GetWait() && (c.losesNode() || c.before.losesNode()), fewerRuns(n).and(bounds{
				world.Containers: shorter(n), world.Tasks: reversed(added(n, "running/running")), world.History: shorter(n),
				world.Spread: is(c.before.spreadAtEnd()),
			})
		}},
		{"removed-node", explanation{
			when:  "A running node is removed from the cluster.",
			swarm: "Leaves the containers of the node running, and replaces the tasks after the restart delay.",
			ours:  "Stops the containers, and replaces the tasks immediately.",
		}, func(c *situation) (bool, bounds) {
			n := c.onOneNode()
			return c.has("remove-node") && !c.before.losesNode(),
				bounds{world.Containers: shorter(n), world.EndedAt: longer(n), world.StartedAt: earlier(c.restartDelay())}
		}},
	}
}

func inMoves() []difference {
	return []difference{
		{"drain-prepares-first", explanation{
			when:  "A node is drained.",
			swarm: "Stops all tasks of the node at once.",
			ours: "If other nodes have room, prepares the successors before it stops the old tasks. The drain follows the service's " +
				"update order. With stop-first, the update parallelism limits how many tasks move at a time. `ctl node drain` " +
				"waits until the node is empty.",
		}, func(c *situation) (bool, bounds) {
			// Each task waits for those before it, up to the deadline of a drain through Docker's API.
			wait := later(min(30, sum(words(c.ours[world.Starts]))*(c.startTime()+c.stopTime()+3)))
			b := bounds{world.Available: more(c.onOneNode()), world.StartedAt: wait, world.EndedAt: wait}
			if c.spec.Update.GetOrder() == api.UpdateConfig_START_FIRST {
				b.and(bounds{world.Available: exactly(c.slots()), world.Copies: is("2"), world.StartedAt: shifted(-c.stopTime()-1, 30)})
			}
			return c.has("drain") && c.spec.GetReplicated() != nil, b
		}},
		{"eviction-is-no-failure", explanation{
			when:  "A node no longer meets the placement constraints.",
			swarm: "Rejects the tasks, and applies the restart policy.",
			ours:  "Shuts the tasks down, and replaces them immediately.",
		}, func(c *situation) (bool, bounds) {
			return c.evicts(), bounds{
				world.History: renamed("shutdown/shutdown", "shutdown/rejected"), world.StartedAt: earlier(c.restartDelay()),
			}
		}},
		{"start-deadline", explanation{
			when:  "The image pull of a task with `--start-deadline` hangs.",
			swarm: "Has no such option, and keeps trying on the same node indefinitely.",
			ours:  "Replaces the task at the deadline, so that it can start on another node.",
		}, func(c *situation) (bool, bounds) {
			deadline := int(c.spec.StartDeadline.GetSeconds())
			return deadline > 0 && c.image().Pull > deadline, bounds{world.Created: exactly(1 + c.seconds()/max(1, deadline))}
		}},
	}
}

func inData() []difference {
	return []difference{
		{"stays-with-its-volume", explanation{
			when:  "A slot has a local named volume.",
			swarm: "May move the slot away from its data.",
			ours:  "Runs the slot on [the node that has the data](orchestration.md#data), or waits for that node.",
		}, func(c *situation) (bool, bounds) {
			if !c.hasVolume() || c.before == nil {
				return false, nil
			}

			b := bounds{world.Strayed: is("0"), world.Spread: is(c.before.spreadAtEnd())}
			if n := c.onOneNode(); c.has("cut", "kill", "stop") || c.before.losesNode() {
				b.and(fewerRuns(n)).and(bounds{
					world.Containers: shorter(n), world.Tasks: reversed(added(n, "running/running")), world.History: shorter(n),
				})
			}
			if c.has("heal", "start") && c.before.losesNode() {
				b[world.Spread] = is(c.before.before.spreadAtEnd())
			}
			if n := c.onOneNode(); c.has("start") && c.before.has("kill") { // each needs a new container there
				b.and(moreRuns(n)).and(bounds{world.Available: less(n)})
			}
			return true, b.and(awayFromHome(c))
		}},
		{"only-writer-stops-first", explanation{
			when:  "A start-first update replaces the only task that writes to a local volume.",
			swarm: "Runs both tasks on the volume, or starts the new one on an empty volume.",
			ours:  "[Stops the old task first](orchestration.md#one-writer).",
		}, func(c *situation) (bool, bounds) {
			wait := c.slots()*(c.stopTime()+c.startTime()+1) + c.monitor()
			if !c.hasVolume() || !c.startsFirst() || !c.updates() {
				return false, nil
			}

			b := bounds{
				world.Copies: is("1"), world.Available: less(c.slots()),
				world.StartedAt: later(wait), world.EndedAt: shifted(-wait, wait), world.UpdatedAt: shifted(-wait, wait),
			}
			if c.updateFails() && c.rollsBack() && c.lostSlots() > 0 { // each starts the new task, and the old one again
				lost := c.lostSlots()
				twice := func(ours, _ []string) bool { return len(ours) == 2*lost }
				b[world.Starts], b[world.StartedAt], b[world.EndedAt] = having(lost, "2", 0), twice, twice
				b[world.History] = renamed("shutdown/shutdown", "shutdown/failed")
			}
			if c.failsSoon() && !c.updateFails() && c.restarts(api.RestartPolicy_NONE) { // the update continues, and those slots stay down
				left := c.slots() - c.onlyWriters()
				b[world.Containers] = having(left, c.before.spec.Task.GetContainer().Image, 0)
				b[world.Tasks] = having(left, "running/running", 0)
			}
			return true, b
		}},
	}
}

// awayFromHome returns what may differ while slots wait for a node that they may not use, and when they return to it.
func awayFromHome(c *situation) bounds {
	n := c.onOneNode()
	pending := func(ours, swarm []string) bool {
		waiting := len(ours) - len(slices.DeleteFunc(slices.Clone(ours), func(word string) bool { return word == "running/pending" }))
		return waiting <= n && renamed("running/pending", "running/running")(ours, swarm)
	}

	switch {
	case c.has("drain") || c.evicts():
		return bounds{world.Containers: shorter(n), world.Starts: less(n), world.StartedAt: shorter(n), world.Tasks: pending}
	case c.has("remove-node") && c.before.losesNode(): // Swarm has replaced the tasks a period earlier
		return bounds{world.Available: less(n), world.Created: more(n), world.Tasks: pending}
	case c.has("activate") && c.before.has("drain"):
		return bounds{
			world.Available: less(n), world.Starts: more(n), world.StartedAt: longer(n), world.Spread: is(c.before.before.spreadAtEnd()),
		}
	}
	return nil
}

func inJobs() []difference {
	return []difference{
		{"stacks-repeat-no-job", explanation{
			when:  "A stack is deployed again, and the task spec of a job is unchanged.",
			swarm: "Runs the job again.",
			ours:  "Does not rerun a completed job.",
		}, func(c *situation) (bool, bounds) {
			if c.before == nil || c.spec.Annotations.Labels[kinds.StackLabel] == "" {
				return false, nil
			}
			return c.isJob() && c.has("update") && c.spec.Task.Equal(&c.before.spec.Task), bounds{
				world.Created: is("0"), world.Copies: is("0"), world.Starts: is(""), world.StartedAt: is(""), world.EndedAt: is(""),
				world.Tasks: is(c.before.ours[world.Tasks]),
			}
		}},
		{"jobs-have-a-history", explanation{
			when: "A job is retried or runs again.",
			swarm: "After a retry, keeps the ended tasks indefinitely. When the job runs again, deletes the tasks of the previous " +
				"run immediately.",
			ours: "Keeps the ended tasks up to the history limit, with the desired state `shutdown`.",
		}, func(c *situation) (bool, bounds) {
			if c.has("update") && c.before != nil { // the last run becomes history
				last := c.before.ours[world.Tasks]
				return c.isJob(), bounds{world.Tasks: is(last), world.History: longer(len(words(last)))}
			}
			return c.isJob() && c.has("history") && c.has("exit"), bounds{world.History: shorter(c.count("exit"))}
		}},
		{"jobs-leave-their-node", explanation{
			when:  "A task of a replicated job is on a node that is down, or on a node whose drain has exceeded its time limit.",
			swarm: "Waits for the task.",
			ours:  "Runs the task on another node.",
		}, func(c *situation) (bool, bounds) {
			n := c.onOneNode()
			return c.spec.GetReplicatedJob() != nil && !c.restarts(api.RestartPolicy_NONE) && (c.losesNode() || c.has("drain")),
				moreRuns(n).and(bounds{
					world.Copies: is("1"), world.EndedAt: longer(n), world.Tasks: instead("complete/complete,shutdown/running", "complete/running"),
				})
		}},
		{"global-jobs-give-up", explanation{
			when:  "A global job keeps failing.",
			swarm: "Ignores `max_attempts`.",
			ours:  "Honors `max_attempts`.",
		}, func(c *situation) (bool, bounds) {
			slots, runs := len(words(c.ours[world.Starts])), int(c.spec.Task.Restart.MaxAttempts)+1
			return c.spec.GetGlobalJob() != nil && runs > 1 && c.failsSoon(), bounds{
				world.Created: exactly(slots * runs), world.Starts: having(slots, strconv.Itoa(runs), 0),
				world.StartedAt: prefix, world.EndedAt: prefix, world.Tasks: is(""),
			}
		}},
	}
}
