package grid

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// cause explains some violations.
type cause struct {
	name    string
	section section // of an excuse: where the manual states its limit
	covers  func(violation) bool
}

// section is a page of docs/reference, and the title of one of its sections.
type section string

const (
	verdicts         section = "orchestration.md: Verdicts"
	rollingUpdates   section = "orchestration.md: Rolling updates"
	oldTasks         section = "orchestration.md: When old tasks stop"
	failedUpdates    section = "orchestration.md: When an update fails"
	serviceRollbacks section = "orchestration.md: Rollbacks of services"
	pausedUpdates    section = "orchestration.md: Paused and waiting updates"
	canaries         section = "orchestration.md: Canaries"
	dockersCommands  section = "orchestration.md: What docker's commands report"
	releases         section = "orchestration.md: Releases"
	dockersAPI       section = "differences.md: Docker's API"
)

func TestExcusesCiteTheManual(t *testing.T) {
	for _, c := range excuses() {
		page, title, _ := strings.Cut(string(c.section), ": ")
		text, err := os.ReadFile("../../../../../docs/reference/" + page)
		if err != nil || !strings.Contains(string(text), "# "+title+"\n") {
			t.Errorf("the manual lacks the section %q, which %q cites: %v", c.section, c.name, err)
		}
	}
}

// excuses returns the causes that are no faults.
func excuses() []cause {
	return slices.Concat(asInSwarm(), limitsWithDocker(), limitsOfUpdates(), limitsWithoutTasks(), limitsOfRollbacks(), limitsOfLateCrashes())
}

// asInSwarm returns what a stock swarm does with docker's commands, too.
func asInSwarm() []cause {
	all := []cause{
		{"swarm: docker succeeds after a rollback", dockersCommands, func(v violation) bool {
			return v.wrong == falseSuccess && v.mayHaveBeenRolledBack()
		}},
		{"swarm: docker waits for whatever spec is the newest", dockersCommands, func(v violation) bool {
			return v.wrong == falseSuccess && (v.isOvertaken(v.of) || (v.of.phase == first && v.stops()))
		}},
		{"swarm: docker overlooks a task that is replaced between two of its polls", dockersCommands, isReplacedUnseen},
		{"swarm: docker overlooks crashes after the monitor period", dockersCommands, func(v violation) bool {
			hasGivenUp := v.wrong == hangs && v.maxAttempts > 0
			keepsCrashing := (v.wrong == falseSuccess || v.wrong == hangs) && v.isTrying(v.tried(), v.of.ended)
			return v.story.program == "falter" && (hasGivenUp || keepsCrashing)
		}},
		{"swarm: docker waits for a node for ever", dockersCommands, func(v violation) bool {
			return v.wrong == hangs && v.tried().fitsNowhere()
		}},
		{"swarm: docker trusts a node that has fallen silent", dockersCommands, func(v violation) bool {
			return v.wrong == falseSuccess && v.of.phase == first && v.story.second == "cut"
		}},
		{"swarm: docker fails without the managers", dockersCommands, func(v violation) bool {
			return v.wrong == falseFailure && v.of.phase == first && among(v.story.second, "outage", "reboot")
		}},
		{"swarm: docker's rollback swaps two specs", serviceRollbacks, func(v violation) bool {
			returnsToStop := v.wrong == falseSuccess && v.stops()
			return (v.wrong == endsBroken || v.wrong == goesTooFar || returnsToStop) && v.of.kind == goesBack
		}},
	}
	return onlyWithDocker(all)
}

// isReplacedUnseen reports whether docker may have counted the uptime of two tasks of a working version as that of one.
func isReplacedUnseen(v violation) bool {
	isQuickSuccessor := func(c *container) bool {
		return c.Created.After(v.of.began) && runsAt(c, v.of.ended) && c.Started.Sub(c.Created) <= dockerPoll
	}
	isEdited := v.of.phase == first && v.story.second == "edits" && v.tried().isGood()
	return v.wrong == falseSuccess && isEdited && slices.ContainsFunc(v.run.of(web), isQuickSuccessor)
}

func onlyWithDocker(all []cause) []cause {
	for i, c := range all {
		all[i].covers = func(v violation) bool { return v.of.isDocker() && c.covers(v) }
	}
	return all
}

// limitsOfUpdates returns the limits of updates that docs/reference/orchestration.md states.
func limitsOfUpdates() []cause {
	return []cause{
		{"limit: a pause ends the wait for an update", pausedUpdates, func(v violation) bool {
			return v.wrong == falseFailure && v.of.phase == first && !v.isRelease() && v.story.second == "pause"
		}},
		{"limit: a global task stops whether or not its successor fits", oldTasks, func(v violation) bool {
			return (v.wrong == spreads || v.wrong == staysDown) && v.isGlobal && v.tried().fitsNowhere()
		}},
		{"limit: a resumed update retries a failed slot that runs the old version after a lost node", pausedUpdates, func(v violation) bool {
			isResumed := v.of.phase == recovery && v.of.kind == labels
			costsOneTask := len(v.healthy(v.settled[recovery])) == len(v.healthy(v.of.began))-1
			return v.wrong == spreads && isResumed && v.story.second == "cut" && costsOneTask
		}},
	}
}

// limitsWithDocker returns the limits of docker's commands that a stock swarm does not have.
func limitsWithDocker() []cause {
	return []cause{
		{"limit: a change through docker replaces a pending release", releases, func(v violation) bool {
			isReplaced := v.isRelease() && among(v.story.second, "docker-label", "docker-env", "docker-prune")
			return v.wrong == falseFailure && v.of.phase == first && isReplaced
		}},
		{"limit: docker sees held canaries as a pause", pausedUpdates, func(v violation) bool {
			return v.wrong == falseFailure && v.hasCanary && v.of.isDocker()
		}},
		{"limit: docker returns early if the update of a global service is delayed", dockersAPI, func(v violation) bool {
			isDelayed := v.of.phase == first && v.story.second == "elect" && strings.HasSuffix(v.of.Output, "updating")
			return v.wrong == falseSuccess && v.isGlobal && v.of.isDocker() && isDelayed
		}},
	}
}

// limitsOfLateCrashes returns the limits for a program that crashes only after the monitor period.
func limitsOfLateCrashes() []cause {
	return []cause{
		{"limit: one crash after the monitor period does not fail a release", verdicts, func(v violation) bool {
			isLate := v.wrong == falseSuccess && v.of.phase == first && v.isRelease() && v.story.program == "falter"
			delayedAt := v.of.began.Add(v.story.delay())
			return isLate && delayedAt.Before(v.of.ended) && v.isFulfilled(v.of, delayedAt)
		}},
		{"limit: a resumed canary is held after the monitor period, with a warning", canaries, func(v violation) bool {
			isResumed := v.wrong == falseSuccess && v.hasCanary && v.story.program == "falter" && v.story.second == "pause"
			return isResumed && strings.Contains(v.of.Output, "warning: a canary of s_web has failed")
		}},
		{"limit: a version that is replaced before its first crash counts as stable", verdicts, func(v violation) bool {
			wasReplaced := v.isOvertaken(v.commandOf(first)) || among(v.story.second, "env", "docker-env", "edits", "force", "rotate")
			wasReplacedSoon := wasReplaced && among(v.story.moment, "6s", "11s")
			return v.wrong == endsBroken && v.story.program == "falter" && wasReplacedSoon && !v.hadCrashedWhenReplaced()
		}},
		{"limit: a version from an earlier format is judged by its task history", serviceRollbacks, func(v violation) bool {
			return v.wrong == endsBroken && v.isUpgraded && v.story.program == "falter" && v.of.phase == recovery && v.of.kind == brings
		}},
	}
}

// limitsWithoutTasks returns the limits that follow if a service has no task to go by.
func limitsWithoutTasks() []cause {
	return []cause{
		{"limit: a change that finds no task to replace is no update", rollingUpdates, func(v violation) bool {
			keepsSpec := v.wrong == endsBroken && v.story.recovery == "again" && !v.of.isAtomic
			isAfterStop := v.story.second == "docker-retry" && !v.tried().works() && (v.of.isDocker() || keepsSpec)
			isOnNoNode := v.isGlobal && v.story.program == "nowhere" && v.of.kind == brings && !v.of.isAtomic
			return (v.wrong == hangs || v.wrong == endsBroken) && v.of.phase != first && (isAfterStop || isOnNoNode)
		}},
		{"limit: exit code 0 is a failure only after a server", failedUpdates, func(v violation) bool {
			return v.story.program == "quit" && v.maxAttempts > 0 && v.stops() && v.wrong != doesNotHeal
		}},
		{"limit: a global service that is switched off needs no task", releases, staysSwitchedOff},
	}
}

func staysSwitchedOff(v violation) bool {
	succeeds := v.wrong == falseSuccess && v.of.phase != first && !v.of.version.isGood()

	// The stack's rollback keeps the constraint that was added by hand, and --atomic later returns to that release.
	wasReleased := v.story.first == "update" && v.story.second == "stack-back"
	returnsToIt := v.wrong == endsBroken && v.of.phase == recovery && v.of.isAtomic && wasReleased

	return v.isGlobal && v.story.program == "nowhere" && (succeeds || returnsToIt)
}

// limitsOfRollbacks returns the limits of rollbacks that the same page states.
func limitsOfRollbacks() []cause {
	return []cause{
		{"limit: ctl service update makes no release", releases, func(v violation) bool {
			isByHand := v.story.first == "update" || among(v.story.second, "good", "crash", "back")
			return (v.wrong == endsBroken || v.wrong == goesTooFar) && v.of.kind == goesBack && strings.Contains(v.of.line, "stack") && isByHand
		}},
		{"limit: a rollback does not wait for its first tasks", rollingUpdates, func(v violation) bool {
			crashedInRecovery := func(c *container) bool { return hasCrashed(c) && !c.Created.Before(v.settled[second]) }
			isSwappedIn := v.story.program == "stumble" && v.story.recovery == "docker-back"
			return v.wrong == spreads && isSwappedIn && slices.ContainsFunc(v.run.of(web), crashedInRecovery)
		}},
		{"limit: a rollback needs the secrets of its target", serviceRollbacks, func(v violation) bool {
			return v.wrong == endsBroken && v.of.phase == recovery && v.ownSecrets && v.story.second == "docker-prune"
		}},
		{"limit: a version that is replaced before it is stable does not become so later", verdicts, skipsUnprovenVersion},
	}
}

// skipsUnprovenVersion reports whether a rollback went back past only the first change, which a user had replaced during its monitor
// period. Its tasks run on if the update that was to replace them fails.
func skipsUnprovenVersion(v violation) bool {
	if v.wrong != goesTooFar || v.of.phase != recovery || !v.isOvertaken(v.commandOf(first)) {
		return false
	}

	replacedAt := v.commandOf(second).began
	wasMonitored := func(c *container) bool {
		return versionOf(c) == v.tried() && runsAt(c, v.of.began) && replacedAt.Before(c.Started.Add(v.monitor()+latency))
	}
	isOlder := func(c *container) bool { return versionOf(c).number < v.tried().number-1 }
	isSkipped := v.oldestTarget(v.of) == v.tried().number && !slices.ContainsFunc(v.healthy(v.settled[recovery]), isOlder)
	return isSkipped && slices.ContainsFunc(v.run.of(web), wasMonitored)
}

// hadCrashedWhenReplaced reports whether most slots with the first change's version had crashed before the second action.
func (r *run) hadCrashedWhenReplaced() bool {
	replacedAt := r.commandOf(second).began
	crashed := where(r.of(web), func(c *container) bool {
		return versionOf(c) == r.tried() && hasCrashed(c) && c.Ended.Before(replacedAt)
	})
	return len(crashed) > r.replicas/2
}

// isRelease reports whether the first change is a ctl stack deploy.
func (r *run) isRelease() bool { return among(r.story.first, "deploy", "atomic", "strict") }

// stops reports whether the second action scales the service to zero.
func (r *run) stops() bool { return among(r.story.second, "backup", "docker-backup", "docker-retry") }

// mayHaveBeenRolledBack reports whether the managers had a reason to take back the change of a command.
func (v violation) mayHaveBeenRolledBack() bool {
	isAtomic := among(v.story.first, "atomic", "strict") && v.of.phase == second && v.commandOf(first).ended.After(v.of.began)
	isBad := !v.of.version.isGood() && (v.of.kind == brings || !v.tried().isGood())
	return (isAtomic || v.failureAction == "rollback") && (isBad || v.story.second == "kill")
}
