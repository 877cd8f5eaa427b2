package reconcile

import (
	"slices"

	"holdfast/api"
	"holdfast/internal/kinds"
	"holdfast/internal/task"
)

// An update that is held up does not spread. A slot that has not had its turn keeps its spec through restarts and moves, and a slot that is
// added gets the last spec that was fully rolled out. Service.RolledOut has that spec from the start of an update until it completes.

// maxRolledOutBytes bounds the spec in Service.RolledOut, because the service must have room for two specs of the largest size.
const maxRolledOutBytes = 32 << 10

// template is what a new task is made from.
type template struct {
	spec    api.TaskSpec
	version *api.Version
	// endpoint names the ports of an earlier spec. If it is nil, the task gets those of its service.
	endpoint *api.Endpoint
	earlier  bool // the service asks for another spec now
}

// present returns the template of the service's present spec.
func (r *reconciler) present() *template {
	return &template{spec: r.service.Spec.Task, version: r.service.SpecVersion}
}

// withholdsSpec reports whether the update is held up, so that only the slots which have had their turn get its spec.
func (r *reconciler) withholdsSpec() bool {
	u := r.update()
	// Without RolledOut, no earlier spec has ever run. A rollback is the way out of trouble, so every restart gets its target.
	if r.service.RolledOut == nil || u.rollback {
		return false
	}
	waitsForDependency := r.Dependency.Why != ""
	return u.paused || u.active && (waitsForDependency || u.retrying || r.inCanaryPhase())
}

// keepsSpec reports whether the successor of a task gets that task's earlier spec.
func (r *reconciler) keepsSpec(t *instance) bool {
	return t.outdated && r.withholdsSpec() && r.Cluster.CanStillRun(r.service.ID, &t.Spec, t.Endpoint.GetSpec())
}

// successorOf returns the template for a task that takes the place of another outside of its turn in an update.
func (r *reconciler) successorOf(t *instance) *template {
	if !r.keepsSpec(t) {
		return r.present()
	}
	kept := &template{spec: t.Spec, version: t.SpecVersion, earlier: true}
	if task.Assigned(t.Task) && t.NodeID != "" || t.Endpoint != nil { // otherwise it has never had ports
		kept.endpoint = &api.Endpoint{Spec: t.Endpoint.GetSpec()}
	}
	return kept
}

// forAddedSlot returns the template for the first task of a slot.
func (r *reconciler) forAddedSlot() *template {
	if r.withholdsSpec() && r.rolledOut() != nil {
		return r.rolledOut()
	}
	return r.present()
}

// findRolledOut returns the template of the spec from before the update. It is nil if that spec is the present one, or cannot run any more.
func (r *reconciler) findRolledOut() *template {
	before := r.service.RolledOut
	spec := before.Task
	if spec == nil { // it was too large to be stored
		i := slices.IndexFunc(r.Tasks, func(t *api.Task) bool { return t.SpecVersion.Equal(before.SpecVersion) })
		if i < 0 {
			return nil
		}
		spec = &r.Tasks[i].Spec
	}
	if r.returnsToRolledOut() || !r.Cluster.CanStillRun(r.service.ID, spec, before.Endpoint) {
		return nil
	}
	return &template{spec: *spec, version: before.SpecVersion, endpoint: &api.Endpoint{Spec: before.Endpoint}, earlier: true}
}

// returnsToRolledOut reports whether the service asks for the spec from before its unfinished update again.
func (r *reconciler) returnsToRolledOut() bool {
	before := r.service.RolledOut
	return before.GetTask() != nil && kinds.SameTasksAndPorts(&api.ServiceSpec{Task: *before.Task, Endpoint: before.Endpoint}, &r.Service.Spec)
}

// hasRolledOutSpec reports whether a task has the spec from before the update.
func (r *reconciler) hasRolledOutSpec(t *instance) bool {
	before := r.service.RolledOut
	if before.GetTask() == nil {
		return t.SpecVersion.GetIndex() <= before.GetSpecVersion().GetIndex()
	}
	return kinds.SameWork(&t.Spec, before.Task) && kinds.SamePorts(t.Endpoint.GetSpec(), before.Endpoint)
}

// specBeforeUpdate returns the value for Service.RolledOut: the stored one, or else the spec of an outdated slot that has run.
func (r *reconciler) specBeforeUpdate(slots []*slot) *api.RolledOut {
	if r.service.RolledOut != nil || !r.storesFormat3() || r.update().rollback {
		return r.service.RolledOut
	}
	for _, s := range slots {
		if !s.needsUpdate() {
			continue
		}
		for _, t := range s.tasks {
			if !t.hasRun() || !kinds.SameWork(&t.Spec, &s.current.Spec) {
				continue
			}
			found := &api.RolledOut{SpecVersion: t.SpecVersion, Endpoint: t.Endpoint.GetSpec()}
			if t.Spec.Size() <= maxRolledOutBytes {
				found.Task = &t.Spec
			}
			return found
		}
	}
	return nil
}
