package differential

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/test/differential/world"
)

// situation is one service in one period. Its methods are the preconditions of differences.
type situation struct {
	period      int              // counted from 0
	spec        *api.ServiceSpec // the last one that the script has sent
	steps       []world.Step
	images      map[string]world.Image
	ours, swarm world.Observation
	before      *situation // the previous period, or nil
}

// situations returns those of a scenario, in the order of their periods.
func situations(s *scenario, ours, swarm world.Result) iter.Seq[*situation] {
	return func(yield func(*situation) bool) {
		before := map[string]*situation{}
		for i, p := range s.periods {
			for _, service := range slices.Sorted(maps.Keys(p.specs)) {
				before[service] = &situation{
					period: i, spec: p.specs[service], steps: p.steps, images: p.images,
					ours: ours.Periods[i][service], swarm: swarm.Periods[i][service], before: before[service],
				}
				if !yield(before[service]) {
					return
				}
			}
		}
	}
}

// count returns how many steps of the period have one of the verbs. Those for other services do not count.
func (c *situation) count(verbs ...string) (n int) {
	for _, s := range c.steps {
		ofOther := (s.Spec != nil || s.Verb == "exit" || s.Verb == "remove") && s.Name != c.spec.Annotations.Name
		if slices.Contains(verbs, s.Verb) && !ofOther {
			n++
		}
	}
	return n
}

func (c *situation) has(verbs ...string) bool { return c != nil && c.count(verbs...) > 0 }

func (c *situation) image() world.Image { return c.images[c.spec.Task.GetContainer().Image] }

func (c *situation) isJob() bool { return c.spec.Update == nil }

func (c *situation) restarts(when api.RestartPolicy_RestartCondition) bool {
	return c.spec.Task.Restart.Condition == when
}

func (c *situation) restartDelay() int { return int(c.spec.Task.Restart.Delay.Seconds) }

func (c *situation) historyLimit() int {
	if c == nil {
		return 5
	}
	for _, s := range slices.Backward(c.steps) {
		if s.Verb == "history" {
			return s.Number
		}
	}
	return c.before.historyLimit()
}

// failsSoon reports whether the tasks fail within a minute.
func (c *situation) failsSoon() bool {
	i := c.image()
	stopsServing := i.Run > 0 && c.restarts(api.RestartPolicy_ON_FAILURE) && len(c.spec.Endpoint.GetPorts()) > 0 && !c.isJob()
	return i.Missing || (i.Exit != 0 || stopsServing) && i.Run < 60
}

// ranBefore returns the last period before this one whose spec was neither rolled back automatically nor rejected, or nil.
func (c *situation) ranBefore() *situation {
	if c.keptOldTasks() || c.before != nil && c.before.updateFails() && c.before.rollsBack() {
		return c.before.ranBefore()
	}
	return c.before
}

// stopTime returns how long the containers take to stop that ran when the period began.
func (c *situation) stopTime() int {
	ran := c.ranBefore()
	if ran == nil {
		return 0
	}
	return min(ran.image().Stop, int(ran.spec.Task.GetContainer().StopGracePeriod.Seconds))
}

// slots returns how many containers ran when the period began.
func (c *situation) slots() int {
	if c.before == nil {
		return 0
	}
	return len(words(c.before.ours[world.Containers]))
}

// onOneNode returns the most containers that one node had when the period or the one before it began. A node that is lost takes no more.
func (c *situation) onOneNode() (most int) {
	for p, i := c.before, 0; p != nil && i < 2; p, i = p.before, i+1 {
		for _, n := range words(p.ours[world.Spread]) {
			most = max(most, number(n))
		}
	}
	return most
}

// failedSlots returns how many slots an update to a failing image must reach: whole batches, until the failures exceed the ratio.
func (c *situation) failedSlots() int {
	config := c.spec.Update
	batch := cmp.Or(int(config.Parallelism), c.slots())
	failures := int(config.MaxFailureRatio*float32(c.slots())) + 1
	return min(c.slots(), (failures+batch-1)/batch*batch)
}

// lostSlots returns how many of those lose their old container. That needs a new one that is prepared. With start-first, it must also run
// before it fails, unless the old one is an only writer.
func (c *situation) lostSlots() int {
	switch {
	case c.image().Missing:
		return 0
	case c.startsFirst() && c.image().Health > c.image().Run:
		return min(c.onlyWriters(), c.failedSlots())
	}
	return c.failedSlots()
}

// onlyWriters returns how many containers had a node's volume to themselves when the period began.
func (c *situation) onlyWriters() (n int) {
	for _, onNode := range words(c.before.spreadAtEnd()) {
		if c.hasVolume() && onNode == "1" {
			n++
		}
	}
	return n
}

// keptOldTasks reports whether the period follows an update to a missing image, in which only Swarm has lost tasks.
func (c *situation) keptOldTasks() bool {
	b := c.before
	return b != nil && b.updates() && b.image().Missing && c.slots() > len(words(b.swarm[world.Containers]))
}

// seconds returns the length of the period.
func (c *situation) seconds() (n int) {
	for _, s := range c.steps {
		if s.Verb == "wait" || s.Verb == "observe" {
			n += s.Number
		}
	}
	return n
}

// restartsPerSlot returns how often a slot can restart in the period, if its tasks keep failing.
func (c *situation) restartsPerSlot() int {
	if c.restarts(api.RestartPolicy_NONE) {
		return 0
	}
	return c.seconds() / max(1, c.restartDelay(), c.image().Run, c.image().Pull)
}

// startTime returns how long a new task takes until it is healthy.
func (c *situation) startTime() int { return c.image().Pull + c.image().Health }

// updates reports whether the user has changed the spec of the tasks, or has resumed an update by sending the same spec again.
func (c *situation) updates() bool {
	if c.isJob() || c.before == nil {
		return false
	}
	resumes := c.before.ours[world.Update] == "paused" && c.has("update") && c.spec.Equal(c.before.spec)
	return resumes || !c.spec.Task.Equal(&c.before.spec.Task)
}

func (c *situation) rollsBack() bool { return strings.HasPrefix(c.ours[world.Update], "rollback") }

// updateFails reports whether an update to an image that fails was paused or rolled back.
func (c *situation) updateFails() bool {
	stopped := c.rollsBack() || c.ours[world.Update] == "paused"
	return c.updates() && c.failsSoon() && stopped && c.slots() > 0
}

func (c *situation) config() *api.UpdateConfig {
	if c.rollsBack() {
		return c.spec.Rollback
	}
	return c.spec.Update
}

func (c *situation) monitor() int { return int(c.config().GetMonitor().GetSeconds()) }

func (c *situation) updateDelay() int { return int(c.config().GetDelay().GetSeconds()) }

// inBatches reports whether an update replaces some tasks before others.
func (c *situation) inBatches() bool {
	return c.updates() && c.config().Parallelism > 0 && c.config().Parallelism < uint64(c.slots())
}

// spreadsByChance reports whether the spread depends on the order in which an update takes the slots, which is random in Swarm.
func (c *situation) spreadsByChance() bool {
	// Both sides avoid the nodes where tasks have failed, but not after the same number of failures.
	afterFailures := false
	for p := c.before; p != nil; p = p.before {
		afterFailures = afterFailures || p.updateFails() || p.ours[world.Update] == "paused"
	}
	replaces := c.updates() && (c.spec.Update.Order == api.UpdateConfig_START_FIRST || c.updateFails())
	return c.spec.GetReplicated() != nil && (replaces || afterFailures)
}

func (c *situation) scalesDown() bool {
	return c.before != nil && c.spec.GetReplicated().GetReplicas() < c.before.spec.GetReplicated().GetReplicas()
}

// losesNode reports whether a node falls silent, and is not back at the end of the period.
func (c *situation) losesNode() bool {
	return c != nil && c.count("cut", "kill", "stop") > c.count("heal", "start")
}

// evicts reports whether a node may have ceased to meet the constraints.
func (c *situation) evicts() bool {
	return c.has("label") && !c.has("exit") && len(c.spec.Task.Placement.Constraints) > 0
}

func (c *situation) waitsForNode() bool {
	return c.spec.GetGlobal() != nil || c.restarts(api.RestartPolicy_NONE) || c.spec.NodeLoss.GetWait()
}

func (c *situation) hasVolume() bool { return task.HasLocalVolume(&c.spec.Task) }

// createdSoFar returns how many tasks the service has had up to the end of the period.
func (c *situation) createdSoFar() int {
	if c == nil {
		return 0
	}
	return number(c.ours[world.Created]) + c.before.createdSoFar()
}

// spreadAtEnd returns our spread at the end of the period, which may be nil.
func (c *situation) spreadAtEnd() string {
	if c == nil {
		return ""
	}
	return c.ours[world.Spread]
}
