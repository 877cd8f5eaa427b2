package week

import "slices"

// replicasInFile is the number of replicas that the Compose file gives the main service.
const replicasInFile = 3

// mayHaveReplicas reports whether the main service may have a number of replicas. After --atomic, the managers may take a release back at
// any time, but only to a number that a release has replaced.
func (w *world) mayHaveReplicas(n int) bool {
	return slices.Contains(w.replicas, n) || w.atomic && slices.Contains(w.replaced, n)
}

// checkReplicas checks the number of replicas that a command has left, and notes which numbers the service may have from now on.
func (w *world) checkReplicas(a *action) {
	w.noteReplaced(a)
	toNumber := a.isRollback() && a.has("--to") && !a.has("stable")
	mayScale := a.has("scale") || toNumber || a.isRollback() && (a.has("stack") || a.isDocker()) || a.mayTakeBackScaling()
	switch n := a.after.replicas; {
	case a.has("deploy"):
		w.checkDeployedReplicas(n)
	case mayScale && w.kind == stack && w.failureAction == "rollback" && a.isRollback():
		w.replicas = append(w.replicas, n)
	case mayScale:
		w.replicas = []int{n}
	case !w.mayHaveReplicas(n):
		w.fail("the command has changed the replicas from %d to %d", a.before.replicas, n)
	}
}

func (w *world) checkDeployedReplicas(n int) {
	if n != replicasInFile && !w.mayHaveReplicas(n) {
		w.fail("the deployment has left %d replicas, which neither the file nor the service had", n)
	}
	if w.failureAction != "rollback" { // as in Swarm, the automatic rollback of a service takes back the whole update
		w.replicas = nil
	}
	w.replicas = append(w.replicas, n)
}

// noteReplaced notes the numbers that an automatic rollback of the stack may bring back.
func (w *world) noteReplaced(a *action) {
	w.atomic = w.atomic || a.has("--atomic")
	isStackRollback := a.isRollback() && a.has("stack")
	switch {
	case a.has("deploy") && a.waited() && !a.isHeld(): // no automatic rollback goes past a release that has succeeded
		w.replaced = nil
	case a.has("deploy") || isStackRollback:
		w.replaced = append(w.replaced, w.replicas...)
	}
	if isStackRollback && a.isPlainRollback() && a.after.replicas == 0 {
		w.fail("the rollback has stopped the service, though no file has asked for that")
	}
}
