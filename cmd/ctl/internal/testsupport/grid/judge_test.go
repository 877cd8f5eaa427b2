package grid

import (
	"slices"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/testsupport/simcluster"
)

// wrong is a way in which a story can go wrong.
type wrong string

const (
	invalid       wrong = "invalid" // the story itself is at fault
	falseSuccess  wrong = "false-success"
	endsBroken    wrong = "rollback-ends-broken"
	goesTooFar    wrong = "rollback-goes-too-far"
	isLost        wrong = "good-version-is-lost"
	falseFailure  wrong = "false-failure"
	hangs         wrong = "hangs"
	hitsBystander wrong = "hits-bystander"
	spreads       wrong = "spreads"
	staysDown     wrong = "stays-down"
	leavesData    wrong = "leaves-data"
	doesNotHeal   wrong = "does-not-heal"
)

// latency is how long the news of a container may take to end a command.
const latency = 1200 * time.Millisecond

// violation is something that has gone wrong in a run.
type violation struct {
	*run
	wrong wrong
	of    *command // the first change, if no single command is to blame
}

func (v violation) String() string { return string(v.wrong) + ":" + string(v.of.phase) }

// judge returns all violations of a run.
func (r *run) judge() (all []violation) {
	for _, c := range r.commands {
		found := []wrong{r.judgeExit(c), r.judgeSuccess(c), r.judgeRollback(c), r.judgeArrival(c), r.judgeLabel(c)}
		if c.phase == first {
			found = append(found, r.judgeBystander(), r.judgeSpread(), r.judgeReturn(), r.judgeData())
		}

		for _, w := range found {
			if w != "" {
				all = append(all, violation{r, w, c})
			}
		}
	}
	return all
}

func (r *run) judgeExit(c *command) wrong {
	switch {
	case c.Code == 2, c.phase == setup && c.Code != 0:
		return invalid
	case c.Code == simcluster.Interrupted:
		return hangs
	}
	return ""
}

// judgeSuccess checks that a command which has waited and succeeded has what it asked for.
func (r *run) judgeSuccess(c *command) wrong {
	if c.Code != 0 || c.isDetached || c.kind == 0 || c.kind == labels {
		return ""
	}
	if r.isFulfilled(c, c.ended) || r.isFulfilled(c, c.ended.Add(-latency)) {
		return ""
	}
	return falseSuccess
}

// isFulfilled reports whether what a command has asked for runs at a time, and has stayed up.
func (r *run) isFulfilled(c *command, at time.Time) bool {
	running := r.running(at)
	switch {
	case c.kind == scales && c.replicas == 0:
		return len(running) == 0
	case c.kind == scales: // it answers only for the slots that it adds
		added := where(running, func(one *container) bool { return !one.Created.Before(c.began) })
		if c.replicas > r.replicas {
			return len(added) >= 1
		}
		return len(where(added, func(one *container) bool { return r.hasStayedUp(one, c, at) })) >= c.replicas
	}

	wanted := r.replicas
	lacksNode := c.phase == first && r.isGlobal && among(r.story.second, "cut", "drain")
	if lacksNode || (r.hasCanary && c.kind != goesBack) {
		wanted = 1
	}

	asked := where(running, func(one *container) bool {
		isOther := c.kind == brings && versionOf(one) != c.version
		isOld := c.kind == restarts && one.Created.Before(c.began)
		return !isOther && !isOld && r.hasStayedUp(one, c, at)
	})
	return len(asked) >= wanted
}

// hasStayedUp reports whether a running container has outlasted the monitor period, and the crashes of its program during a command.
func (r *run) hasStayedUp(one *container, c *command, at time.Time) bool {
	// Scaling, a drain or a lost node may have just started this container, and its version has shown elsewhere that it stays up.
	var longest time.Duration
	least := r.monitor()
	if c.kind == goesBack {
		least = setting{}.monitor() // that of the rollback config
	}

	for _, other := range r.of(web) {
		switch {
		case other.Image != one.Image || other.Started.IsZero() || other.Started.After(at):
		case runsAt(other, at):
			longest = max(longest, at.Sub(other.Started))
		case hasCrashed(other) && !other.Created.Before(c.began) && !r.isCutOff(other.Node, at):
			least = max(least, other.Ended.Sub(other.Started))
		}
	}
	return longest >= least
}

// isCutOff reports whether the managers cannot hear a node at a time.
func (r *run) isCutOff(node string, at time.Time) bool {
	return slices.ContainsFunc(r.commands, func(c *command) bool {
		return c.line == node+" is cut off" && c.began.Before(at) && c.ended.After(at)
	})
}

// hasCrashed reports whether the program of a container has ended by itself.
func hasCrashed(c *container) bool {
	return !c.IsKilled && (c.State == api.TaskState_FAILED || c.State == api.TaskState_COMPLETE)
}

// isOvertaken reports whether a user has asked for a version or a rollback after a command, and before that is judged.
func (r *run) isOvertaken(c *command) bool {
	return slices.ContainsFunc(r.commands, func(later *command) bool {
		isBetween := later.began.After(c.began) && later.began.Before(r.settled[c.phase])
		return isBetween && !later.wasRefused() && (later.kind == brings || later.kind == goesBack)
	})
}

// mustBeRolledBack reports whether a command brings something that fails, and that the managers are to take back.
func (r *run) mustBeRolledBack(c *command) bool {
	// Without a progress deadline, an update that finds no node waits, and has not failed.
	byService := r.failureAction == "rollback" && !c.version.fitsNowhere()
	return c.breaksOther || (c.version.isBroken() && (c.isAtomic || byService))
}

// judgeRollback checks where an automatic or a plain rollback ends.
func (r *run) judgeRollback(c *command) wrong {
	if (c.kind != goesBack && !r.mustBeRolledBack(c)) || c.wasRefused() || r.isOvertaken(c) {
		return ""
	}

	healthy := r.healthy(r.settled[c.phase])
	if len(healthy) < r.replicas {
		return endsBroken
	}
	if slices.ContainsFunc(healthy, func(one *container) bool { return versionOf(one).number < r.oldestTarget(c) }) {
		return goesTooFar
	}
	return ""
}

// oldestTarget returns the number of the oldest version to which the rollback of a command may return.
func (r *run) oldestTarget(c *command) int {
	served := r.served(c.began)
	newest := served[len(served)-1]
	onlyUndoesEdits := r.story.second == "debug" // the image has served, whatever has happened to it since
	if c.kind != goesBack || strings.Contains(c.line, "stable") || onlyUndoesEdits {
		return newest
	}

	// A user may also take back a change that works. If that was a rollback, or was refused, the change before it is meant.
	isTakenBack := func(o *command) bool {
		return o.began.Before(c.began) && (o.kind == goesBack || (o.phase == first && o.wasRefused()))
	}
	switch {
	case slices.ContainsFunc(r.commands, isTakenBack):
		return 0
	case newest > 1:
		return min(newest, served[len(served)-2])
	}
	return newest
}

// served returns the numbers of the versions that had run alone in all slots for a while before a time, in that order.
func (r *run) served(before time.Time) (numbers []int) {
	for _, c := range r.of(web) {
		v := versionOf(c)
		at := c.Started.Add(r.monitor() + r.updateDelay + 5*time.Second)
		if v.program == "stumble" { // a version that has failed needs a minute to be trusted again
			at = c.Started.Add(time.Minute + latency)
		}

		running := r.running(at)
		isAlone := !slices.ContainsFunc(running, func(o *container) bool { return o.Image != c.Image || o.Started.After(c.Started) })
		if v.works() && at.Before(before) && runsAt(c, at) && isAlone && len(running) >= r.replicas {
			numbers = append(numbers, v.number)
		}
	}
	return slices.Compact(append([]int{0}, numbers...))
}

// mustArrive reports whether a command brings a good version, and nothing speaks against that.
func (r *run) mustArrive(c *command) bool {
	switch {
	case c.kind != brings, !c.version.isGood(), c.breaksOther, c.phase == setup, r.isOvertaken(c):
	case c.phase == first && r.story.second == "kill": // a container that is killed cannot be told from one that crashes
	case r.story.program == "badjob" && c.Code != 0 && !strings.Contains(c.line, "stack"): // it brings no other migration
	default:
		return true
	}
	return false
}

// judgeArrival checks that a good version arrives, and that its command says so.
func (r *run) judgeArrival(c *command) wrong {
	if !r.mustArrive(c) {
		return ""
	}

	running := r.running(r.settled[c.phase])
	arrived := len(where(running, func(one *container) bool { return versionOf(one) == c.version }))
	switch {
	case c.phase == healing && (c.Code != 0 || arrived != r.replicas || len(running) != arrived):
		return doesNotHeal
	case arrived == 0, arrived < r.replicas && !r.hasCanary:
		return isLost
	case c.Code != 0 && c.Code != simcluster.Interrupted:
		return falseFailure
	}
	return ""
}
