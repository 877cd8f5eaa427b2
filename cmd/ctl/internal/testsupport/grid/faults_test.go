package grid

import "strings"

// knownFaults returns the faults that are not fixed yet. Nothing may be added here.
func knownFaults() []cause {
	return []cause{
		{"fault: the web UI deploys a whole earlier release", func(v violation) bool {
			return v.story.recovery == "ui-back" && (v.wrong == hitsBystander || v.of.phase == recovery)
		}},
		{"fault: docker waits behind a failed job", func(v violation) bool { return v.wrong == hangs && v.story.program == "badjob" }},
		{"fault: scaling waits for a failed update", func(v violation) bool { return v.wrong == hangs && v.of.replicas > v.replicas }},
		{"fault: a secret of the way back can be removed", func(v violation) bool {
			return v.wrong == endsBroken && v.ownSecrets && v.story.second == "docker-prune"
		}},
		{"fault: docker sees a failed spec while the old one runs", func(v violation) bool {
			return v.stops() && v.of.isDocker() && v.of.phase != first && (v.wrong == falseSuccess || v.wrong == spreads)
		}},
		{"fault: docker succeeds after the first node of a global service", func(v violation) bool {
			return v.wrong == falseSuccess && v.isGlobal && v.of.isDocker()
		}},
		{"fault: a stop counts as the success of an update", func(v violation) bool { return v.stops() && v.misjudges() }},
		{"fault: silence counts as the success of an update", func(v violation) bool {
			return among(v.story.second, "cut", "outage", "reboot") && v.misjudges()
		}},
		{"fault: a global service without a node counts as working", func(v violation) bool {
			return v.isGlobal && v.story.program == "nowhere" && v.misjudges()
		}},
		{"fault: a release takes the canaries of another update for its own", func(v violation) bool {
			return (v.wrong == falseSuccess || v.wrong == hangs) && v.hasCanary && v.isOvertaken(v.of)
		}},
		{"fault: a rollback returns to a version that has not worked", func(v violation) bool {
			return v.wrong == endsBroken && v.of.phase != first && (!v.tried().works() || strings.HasSuffix(v.story.second, "crash"))
		}},
		{"fault: a rollback skips a version that has served", func(v violation) bool { return v.wrong == goesTooFar && v.of.phase != first }},
	}
}

// misjudges reports whether a violation can follow from a wrong answer to the question whether the first change has worked.
func (v violation) misjudges() bool {
	return v.wrong == falseSuccess || (!v.tried().works() && (v.wrong == endsBroken || v.wrong == hangs))
}

// regressions returns a story for each fault that was found on real engines, or by the grid itself.
func regressions() []string {
	return []string{
		"three/update/nowhere/11s/edits/none",                                    // each edit of a stuck update stopped another task
		"parallel/docker-update/crash/45s/none/none",                             // a failed update stopped the last task after a slow pull
		"one-start-first/docker-update/nopull/45s/kill/none",                     // the old task of a start-first update never returned
		"volume/strict/large/45s/none/none",                                      // --strict let a database leave its data
		"one-rollback/docker-update/huge/45s/none/none",                          // an update that fitted nowhere stopped the task
		"one-start-first/update/good/3s/crash/atomic-crash",                      // an edit ended the probation of a new task
		"one/deploy/crash/45s/good/atomic-crash",                                 // --atomic discarded a repair by hand
		"job/deploy/badjob/45s/docker-fix/none",                                  // a hot fix hung behind a failed migration
		"one/docker-update/crash/45s/docker-retry/none",                          // docker reported convergence while the old image ran
		"one/docker-update/crash/45s/docker-backup/docker-label",                 // a label deployed the crashing image
		"one-start-first/update/nopull/45s/up/none",                              // scaling hung after a failed start-first update
		"secrets/atomic/sick/6s/docker-prune/none",                               // removing a secret took away the way back of --atomic
		"one/update/sick/6s/good/back",                                           // a rollback deployed what had never run
		"monitor/docker-update/crash/3s/docker-backup/none",                      // stopping and starting discarded the automatic rollback
		"moved/deploy/crash/45s/none/ui-back",                                    // the web UI sent a database back to its old directory
		"global/deploy/nowhere/6s/crash/back",                                    // a global service without a node counted as working
		"monitor/update/falter/6s/outage/none",                                   // an update succeeded because the managers had missed its crash
		"one/atomic/crash/45s/none/back,docker-back",                             // a plain rollback deployed what --atomic had just taken back
		"one/update/sick,crash/3s/deploy-good/stack-back",                        // a stack returned to an update that had never worked
		"one-rollback,two-start-first-rollback/update/crash/200ms,3s/label/none", // a label ended the monitoring of an update
		"two-rollback/update/nowhere/11s/crash/none",                             // an automatic rollback returned to an unfinished update
		"two/update,deploy/good/3s/good,env,force/none",                          // a command succeeded although another one had replaced its image
	}
}
