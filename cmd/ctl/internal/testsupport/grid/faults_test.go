package grid

// knownFaults returns the faults that are not fixed yet. Nothing may be added here.
func knownFaults() []cause { return nil }

// regressions returns a story for each fault that was found on real engines, or by the grid itself.
func regressions() []string {
	return []string{
		// A plain rollback skipped a version that had served, because it had crashed while its backend was away.
		"one/update/good/45s/debug/back",
		// A version counted as stable although its only task had crashed, because it was replaced before the third crash.
		"one/update/falter/11s/env/stable,back",
		// A second rollback deployed what the first had taken back.
		"young/update/sick/3s/back/back",
		// A scaling let a rollback through after an automatic one.
		"one-rollback/update/crash/45s/up/back",
		// A label made a version stable whose task had crashed on a silent node.
		"one-rollback/update/crash/3s/unheard-label/none",
		// A good release failed because of a neighbor that had been crashing before it, or that rested between two runs.
		"neighbor,timer/atomic/good/45s/none/none",
		// A replicated and a global service could not swap their host ports.
		"swap/deploy/good/45s/none/none",
		// docker's monitor period goes on if an edit replaces the task between two of its polls.
		"one-start-first/docker-update/good/200ms/edits/docker-revert",
		// docker reported success with the old image, because the job had failed only after the service was stopped.
		"job/deploy/badjob/200ms/docker-retry,docker-backup/none",
		// An outage made a server that had exited with 0 at once look like a program that had done its work.
		"attempts/docker-deploy/quit/3s/outage/docker-back",
		// --atomic went back past a repair, because another service had no stored verdict since the upgrade.
		"upgraded/docker-update/boot/6s/good/atomic-crash",
		// A rollback returned to a version that kept crashing, because the release that had failed with it only added a label.
		"one/atomic/falter/11s/docker-label/atomic-crash,stack-back",
		// A resumed update stopped the last old task, because an outage had counted as the uptime of the first new one.
		"parallel/deploy/quit/3s/outage/docker-label",
		// A resumed update stopped the last old task, because a rotation had left no slot with the new spec.
		"parallel/update/crash,quit/45s/rotate/docker-label",
		// The silence of a node counted as the success of its canary.
		"canary/update/crash/3s/cut/atomic-crash",
		// A stack's rollback took back only a scaling, although the release before it kept crashing.
		"secrets/strict,docker-update/falter/200ms,11s/docker-up/stack-back",
		// A label through docker kept --atomic from bringing back a global service that had lost all its nodes.
		"global/strict/nowhere/200ms/docker-label/none",
		// An update succeeded between two crashes, because scaling to 0 had removed the task that crashed.
		"two/update/falter/11s/backup/none",
		// --atomic skipped a version that had served, because its paused update held back a rotated secret.
		"volume/docker-deploy/stumble/11s/rotate/atomic-crash",
		// --atomic returned to a version that kept crashing, because no stored verdict showed that it had never served.
		"upgraded/docker-update/falter/45s/other-fails/none",
		// A task that exited with 0 at once made another node the home.
		"volume/update/quit/6s/cut/back",
		// A resumed update stopped the last old task, although the new one kept exiting with 0.
		"parallel/update/quit/45s/none/docker-label",
		// Each edit of a stuck update stopped another task.
		"three/update/nowhere/11s/edits/none",
		// A failed update stopped the last task after a slow pull.
		"parallel/docker-update/crash/45s/none/none",
		// The old task of a start-first update never returned.
		"one-start-first/docker-update/nopull/45s/kill/none",
		// --strict let a database leave its data.
		"volume/strict/large/45s/none/none",
		// An update that fitted nowhere stopped the task.
		"one-rollback/docker-update/huge/45s/none/none",
		// An edit ended the probation of a new task.
		"one-start-first/update/good/3s/crash/atomic-crash",
		// --atomic discarded a repair by hand.
		"one/deploy/crash/45s/good/atomic-crash",
		// A hot fix hung behind a failed migration.
		"job/deploy/badjob/45s/docker-fix/none",
		// docker reported convergence while the old image ran.
		"one/docker-update/crash/45s/docker-retry/none",
		// A label deployed the crashing image.
		"one/docker-update/crash/45s/docker-backup/docker-label",
		// Scaling hung after a failed start-first update.
		"one-start-first/update/nopull,crash/45s/up/none",
		// Removing a secret took away the way back of --atomic.
		"secrets/atomic/sick/6s/docker-prune/none",
		// A rollback deployed what had never run.
		"one/update/sick/6s/good/back",
		// Stopping and starting discarded the automatic rollback.
		"monitor/docker-update/crash/3s/docker-backup/none",
		// The web UI sent a database back to its old directory.
		"moved/deploy/crash/45s/none/ui-back",
		// docker reported success after the first node.
		"global/docker-update/good/45s/none/none",
		// The silence of a node counted as the success of an update.
		"monitor/update/crash/3s/cut/none",
		// --atomic waited for ever for the canaries of a later update.
		"canary/atomic/stumble/6s/good/none",
		// docker hung in a scaling, beside a task that kept exiting with 0.
		"one/deploy/quit/11s/docker-up/none",
		// A start succeeded although its task exited at once.
		"volume/deploy/quit/3s/backup/none",
		// An old task did not return while failures were tolerated.
		"continue/update/nopull/45s/kill/none",
		// An outage made an automatic rollback skip a version that had served.
		"one-rollback/update/good/45s/debug/none",
		// docker's return to the old image was ignored.
		"two/update/crash/45s/docker-backup/docker-revert",
		// A release that was recorded during a rotation was no way back.
		"two/docker-update/good/200ms/rotate/atomic-crash",
		// Without a stored verdict, an outage counted as the monitor period.
		"upgraded/update/good/11s/reboot/none",
		// A global service without a node counted as working.
		"global/deploy/nowhere/6s/crash/back",
		// An update succeeded because the managers had missed its crash.
		"monitor/update/falter/6s/outage/none",
		// A plain rollback deployed what --atomic had just taken back.
		"one/atomic/crash/45s/none/back,docker-back",
		// A stack returned to an update that had never worked.
		"one/update/sick,crash/3s/deploy-good/stack-back",
		// A label ended the monitoring of an update.
		"one-rollback,two-start-first-rollback/update/crash/200ms,3s/label/none",
		// An automatic rollback returned to an unfinished update.
		"two-rollback/update/nowhere/11s/crash/none",
		// A command succeeded although another one had replaced its image.
		"two/update,deploy/good/3s/good,env,force/none",
		// A new leader let a release succeed with tasks that had ended during the outage.
		"one-start-first/atomic/good/6s/reboot/none",
		// Another update hid that a release had left a global service without a node.
		"global/atomic/nowhere/3s/env/none",
		// A slot stayed on an empty volume, because a rollback had stopped the task on its home while that node was down.
		"volume/atomic/nopull/200ms/cut/docker-revert",
		// A deployment advised a promotion, and did not say that the canary had crashed.
		"canary/deploy/falter/3s/pause/again",
		// A slot returned to its drained home with a spec that did not fit there, instead of the one that had run.
		"volume/update/huge/6s/drain/none",
		// --atomic skips a version that was replaced during its monitor period. The judge took it for one that had served.
		"private/deploy/good/11s/crash/atomic-crash",
	}
}
