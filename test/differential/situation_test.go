package differential

import (
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/task"
	"holdfast/test/differential/world"
)

// situation is one service in one period. Its methods are the preconditions of differences.
type situation struct {
	spec        *api.ServiceSpec // the last one that the script has sent
	steps       []world.Step
	images      map[string]world.Image
	ours, swarm world.Observation
	before      *situation // the previous period, or nil
}

// count returns how many steps of the period have one of the verbs.
func (c *situation) count(verbs ...string) (n int) {
	for _, s := range c.steps {
		if slices.Contains(verbs, s.Verb) {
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
	return i.Missing || i.Exit != 0 && i.Run < 60
}

// stopTime returns how long the containers take to stop that ran when the period began.
func (c *situation) stopTime() int {
	if c.before == nil {
		return 0
	}
	return min(c.before.image().Stop, int(c.before.spec.Task.GetContainer().StopGracePeriod.Seconds))
}

// slots returns how many containers ran when the period began.
func (c *situation) slots() int {
	if c.before == nil {
		return 0
	}
	return len(words(c.before.ours[world.Containers]))
}

// startTime returns how long a new task takes until it is healthy.
func (c *situation) startTime() int { return c.image().Pull + c.image().Health }

// updates reports whether the user has changed the spec of the tasks.
func (c *situation) updates() bool {
	return !c.isJob() && c.before != nil && !c.spec.Task.Equal(&c.before.spec.Task)
}

func (c *situation) rollsBack() bool { return strings.HasPrefix(c.ours[world.Update], "rollback") }

// updateFails reports whether an update to an image that fails was paused or rolled back, and not before its failure ratio was exceeded.
func (c *situation) updateFails() bool {
	if !c.updates() || !c.failsSoon() || !c.rollsBack() && c.ours[world.Update] != "paused" {
		return false
	}
	return float32(number(c.ours[world.Created])) > c.spec.Update.MaxFailureRatio*float32(c.slots())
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
	return c.updates() && c.spec.GetReplicated() != nil && (c.spec.Update.Order == api.UpdateConfig_START_FIRST || c.updateFails())
}

func (c *situation) scalesDown() bool {
	return c.before != nil && c.spec.GetReplicated().GetReplicas() < c.before.spec.GetReplicated().GetReplicas()
}

// losesNode reports whether a node falls silent, and is not back at the end of the period.
func (c *situation) losesNode() bool {
	return c != nil && c.count("cut", "kill", "stop") > c.count("heal", "start")
}

func (c *situation) waitsForNode() bool {
	return c.spec.GetGlobal() != nil || c.restarts(api.RestartPolicy_NONE) || c.spec.NodeLoss.GetWait()
}

func (c *situation) hasVolume() bool { return task.HasLocalVolume(&c.spec.Task) }
