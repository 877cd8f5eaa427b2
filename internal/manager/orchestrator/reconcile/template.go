package reconcile

import (
	"slices"
	"sync"

	"holdfast/api"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/orchestration/verdict"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// template is what a new task is made from.
type template struct {
	spec    api.TaskSpec
	version *api.Version
	// endpoint names the ports of an earlier spec. If it is nil, the task gets those of its service.
	endpoint *api.Endpoint
	earlier  bool // the service asks for another spec now
}

// templates chooses the spec for a new task.
//
// A rollout that is held up does not spread. A slot that has not had its turn keeps its spec through restarts and moves, and a slot that is
// added gets the last spec that was fully rolled out. Service.RolledOut has that spec from the start of a rollout until it completes.
type templates struct {
	service   *api.Service
	rollout   *rollout
	cluster   Cluster
	rolledOut func() *template // computed on first use

	onlyOldSpecFits func(*draft) bool // see Balancer.OnlyOldSpecFits

	isStable func() bool // whether the present spec has replaced the old one everywhere, and has worked
}

func newTemplates(s *api.Service, tasks []*api.Task, r *rollout, cluster Cluster, onlyOldSpecFits func(*draft) bool) *templates {
	ts := &templates{service: s, rollout: r, cluster: cluster, onlyOldSpecFits: onlyOldSpecFits}
	ts.rolledOut = sync.OnceValue(func() *template { return ts.findRolledOut(tasks) })
	return ts
}

// present returns the template of the service's present spec.
func (ts *templates) present() *template {
	return &template{spec: ts.service.Spec.Task, version: ts.service.SpecVersion}
}

// keepsSpec reports whether the successor of a task gets that task's earlier spec.
func (ts *templates) keepsSpec(t *draft) bool {
	if !t.outdated || (!ts.rollout.withholdsSpec && !ts.keepsPlaceInUpdate(t) && !ts.needsOldSpec(t)) {
		return false
	}
	return ts.cluster.CanStillRun(ts.service.ID, &t.Spec, t.Endpoint.GetSpec())
}

// keepsPlaceInUpdate reports whether a task is stopped or started in the middle of an update. Its slot still waits for its turn, or a start
// would give an untried spec to all slots at once. An update that began while no slot served has nothing to protect.
func (ts *templates) keepsPlaceInUpdate(t *draft) bool {
	r, s := ts.rollout, ts.service
	if !r.active || r.rollback || r.returns || r.status.GetProgress().GetIdleSlots() == 0 {
		return false
	}
	return progress.IsStopped(s) || (r.firstStarted.Before(store.Time(s.StartedAt)) && !t.hasRun())
}

// fallsBack reports whether the successor of a task gets that task's earlier spec because the present one cannot run.
func (ts *templates) fallsBack(t *draft) bool { return ts.needsOldSpec(t) && ts.keepsSpec(t) }

// needsOldSpec reports whether a slot can serve with the spec of an outdated task, whereas the present one is rejected or fits nowhere.
func (ts *templates) needsOldSpec(t *draft) bool {
	// If the two disagreed, the successor would get the present spec, and the slot would give that back at once, without an end.
	if t.original != nil && task.Current(t.original.Task) && ts.needsOldSpec(t.original) {
		return true
	}

	canServe := !t.SlotState.Final && t.Status.State != api.TaskState_REJECTED && !verdict.InCrashLoop(t.Task, ts.rollout.clock.now)
	return canServe && ((t.lacksSuccessor && ts.rollout.before != nil) || ts.onlyOldSpecFits(t))
}

// forRestart returns the template for the successor of a slot's current task, which has ended. If the engines have rejected all its new
// tasks in a paused update, the slot is still an old one, even if its old task has ended before that was known.
func (ts *templates) forRestart(s *slot) *template {
	t := s.current
	isRejected := t.Status.State == api.TaskState_REJECTED && !t.outdated
	if ts.rollout.paused && isRejected && s.incumbent() == nil && s.rejects(&t.Spec) {
		return ts.forAddedSlot()
	}
	return ts.successorOf(t)
}

// successorOf returns the template for a task that takes the place of another outside of its turn in a rollout.
func (ts *templates) successorOf(t *draft) *template {
	if !ts.keepsSpec(t) {
		return ts.present()
	}
	kept := &template{spec: t.Spec, version: t.SpecVersion, earlier: true}
	// A task gets its ports with its node. One that has never had any has none to keep.
	hadNode := task.Assigned(t.Task) && t.NodeID != ""
	if hadNode || t.Endpoint != nil {
		kept.endpoint = &api.Endpoint{Spec: t.Endpoint.GetSpec()}
	}
	return kept
}

// forAddedSlot returns the template for the first task of a slot. Once the old spec is gone, scaling must not bring it back: it may no
// longer fit the data.
func (ts *templates) forAddedSlot() *template {
	if ts.rollout.withholdsSpec && ts.rolledOut() != nil && !ts.isStable() {
		return ts.rolledOut()
	}
	return ts.present()
}

// findRolledOut returns the template of the spec from before the rollout. It is nil if that is the present spec, or cannot run any more.
func (ts *templates) findRolledOut(tasks []*api.Task) *template {
	before := ts.rollout.before
	spec := before.Task
	if spec == nil { // it was too large to be stored, but a task may still have it
		i := slices.IndexFunc(tasks, func(t *api.Task) bool { return t.SpecVersion.Equal(before.SpecVersion) })
		if i < 0 {
			return nil
		}
		spec = &tasks[i].Spec
	}
	if servicespec.AsksForRolledOut(ts.service) || !ts.cluster.CanStillRun(ts.service.ID, spec, before.Endpoint) {
		return nil
	}
	return &template{spec: *spec, version: before.SpecVersion, endpoint: &api.Endpoint{Spec: before.Endpoint}, earlier: true}
}
