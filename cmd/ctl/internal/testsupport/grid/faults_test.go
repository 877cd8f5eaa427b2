package grid

// knownFaults returns the faults that are not fixed yet. Nothing may be added here.
func knownFaults() []cause { return nil }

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
		"global/docker-update/good/45s/none/none",                                // docker reported success after the first node
		"monitor/update/crash/3s/cut/none",                                       // the silence of a node counted as the success of an update
		"canary/atomic/stumble/6s/good/none",                                     // --atomic waited for ever for the canaries of a later update
		"one/deploy/quit/11s/docker-up/none",                                     // docker hung in a scaling, beside a task that kept exiting with 0
		"volume/deploy/quit/3s/backup/none",                                      // a start succeeded although its task exited at once
		"global/deploy/nowhere/6s/crash/back",                                    // a global service without a node counted as working
		"monitor/update/falter/6s/outage/none",                                   // an update succeeded because the managers had missed its crash
		"one/atomic/crash/45s/none/back,docker-back",                             // a plain rollback deployed what --atomic had just taken back
		"one/update/sick,crash/3s/deploy-good/stack-back",                        // a stack returned to an update that had never worked
		"one-rollback,two-start-first-rollback/update/crash/200ms,3s/label/none", // a label ended the monitoring of an update
		"two-rollback/update/nowhere/11s/crash/none",                             // an automatic rollback returned to an unfinished update
		"two/update,deploy/good/3s/good,env,force/none",                          // a command succeeded although another one had replaced its image
	}
}
