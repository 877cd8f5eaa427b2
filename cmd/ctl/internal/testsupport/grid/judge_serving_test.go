package grid

import (
	"slices"
	"strings"
	"time"
)

// The judges in this file check that what was healthy stays up.

// judgeBystander checks that the database is left alone, and keeps its directory.
func (r *run) judgeBystander() wrong {
	mayRestart := among(r.story.second, "other-fails", "cut", "drain", "reboot", "unheard-label")
	for _, c := range r.of(db) {
		if c.Started.After(r.settled[setup]) && (!mayRestart || c.Volume != r.directoryOf(r.tried())) {
			return hitsBystander
		}
	}
	return ""
}

// judgeSpread checks that updates never take more slots down than they may.
func (r *run) judgeSpread() wrong {
	// A program that outlasts its monitor period reaches all slots.
	if r.story.program == "falter" || r.losesTasks() {
		return ""
	}

	// A rollback does not wait for its first tasks. If it returns to a broken version, that is the violation.
	end := r.settled[recovery]
	if i := slices.IndexFunc(r.commands, func(c *command) bool { return r.judgeRollback(c) == endsBroken }); i >= 0 {
		end = r.commands[i].began
	}

	for _, c := range r.of(web) {
		isInStory := c.Ended.After(r.settled[setup]) && c.Ended.Before(end)
		if isInStory && len(r.healthy(c.Ended)) < r.leastHealthy(c.Ended) {
			return spreads
		}
	}
	return ""
}

// losesTasks reports whether the second action itself takes tasks away.
func (r *run) losesTasks() bool {
	return among(strings.TrimPrefix(r.story.second, "docker-"), "backup", "retry", "cut", "drain", "kill", "reboot", "debug", "unheard-label")
}

// leastHealthy returns how many healthy containers the updates must leave at a time.
func (r *run) leastHealthy(at time.Time) int {
	changes := where(r.commands, func(c *command) bool {
		return c.phase != setup && c.began.Before(at) && (c.kind == brings || c.kind == restarts || c.kind == goesBack)
	})
	repeatsFirst := !slices.ContainsFunc(changes, func(c *command) bool { return c.version != r.tried() })
	mayGoBack := r.failureAction == "rollback" || slices.ContainsFunc(changes, func(c *command) bool { return c.kind == goesBack })

	switch {
	case repeatsFirst && r.tried().neverStarts():
		return r.replicas
	case r.startsFirst && (repeatsFirst || !mayGoBack): // the rollback config is stop-first
		return r.replicas
	case len(changes) == 1 && r.isParallel && r.tried().isBroken() && r.story.second != "outage":
		// It fails on one node before the other has the image, unless the managers are away during that pull.
		return 1
	}
	return r.replicas - r.parallelism()
}

// judgeReturn checks that the slots which a bad version has not reached return after they have lost their tasks.
func (r *run) judgeReturn() wrong {
	v := r.tried()
	if !r.losesTasks() || !v.isBroken() || r.story.second == "docker-retry" {
		return ""
	}

	// Until an update has failed, a slot that is down anyway gets the new spec.
	isKnownToBeBad := r.story.moment == "45s" || (v.neverStarts() && r.story.moment != "200ms")
	isStopped := strings.HasSuffix(r.story.second, "backup")
	if !isKnownToBeBad || (isStopped && v.fitsNowhere()) {
		return ""
	}

	least := r.replicas - r.parallelism()
	if v.neverStarts() || isStopped {
		least = r.replicas
	}
	if len(r.healthy(r.settled[second])) < least {
		return staysDown
	}
	return ""
}

// judgeLabel checks that a new label costs no healthy container.
func (r *run) judgeLabel(c *command) wrong {
	// A label resumes a failed update, as in Swarm, and a program that outlasts its monitor period then gets further.
	if c.kind != labels || c.phase != recovery || r.story.program == "falter" {
		return ""
	}

	if len(r.healthy(r.settled[recovery])) < len(r.healthy(c.began)) {
		return spreads
	}
	return ""
}

// judgeData checks that web stays with its volume, unless a user has drained that node.
func (r *run) judgeData() wrong {
	if !r.hasVolume || r.story.second == "drain" {
		return ""
	}

	home := r.of(web)[0].Node
	for _, ph := range []phase{second, recovery, healing} {
		if slices.ContainsFunc(r.healthy(r.settled[ph]), func(c *container) bool { return c.Slot == "1" && c.Node != home }) {
			return leavesData
		}
	}
	return ""
}
