package reconcile

import (
	"cmp"
	"math"
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// A rolling update is a state machine in Service.UpdateStatus. A change of the spec clears that.
//
//	(none) → UPDATING → COMPLETED
//	            ├⇄ PAUSED (it has failed, a user has paused it, or it is held after its canaries)
//	            └→ ROLLBACK_STARTED → ROLLBACK_COMPLETED
//	                      └⇄ ROLLBACK_PAUSED

// maxFirstTasksPeriod bounds how much longer than in Swarm an update takes, if the service has a long monitor period.
const maxFirstTasksPeriod = 30 * time.Second

// dockerLead is how much sooner the update of a global service goes on. The docker CLI does not know how many nodes there are. It reports
// success once the new tasks that it sees have run for the monitor period, so it must see the next one before that.
const dockerLead = 500 * time.Millisecond

// rollout is the state of a service's rolling update or rollback, as its update status has it. A rollout is active, paused or idle.
type rollout struct {
	status *api.UpdateStatus // nil if there was no rollout since the spec has changed
	config *api.UpdateConfig // the rollback config during a rollback; nil for a job
	before *api.RolledOut    // the last spec that was fully rolled out; nil if the rollout is idle, or if no earlier spec has run

	active   bool // it replaces tasks, or watches the new ones
	paused   bool // it has failed, or a user has paused it
	rollback bool
	returns  bool // the service asks for the spec in before again, as after the rollback of a failed release
	held     bool // it waits for a promotion; it stays active, since its canaries can still fail
	retrying bool // it was resumed, and waits for the slots that already have the new spec

	// started is when it began or was last resumed, and firstStarted when it began.
	started, firstStarted time.Time

	// unpromoted means that it has canaries, and has not been promoted. canariesOnly means that it is active, too.
	unpromoted, canariesOnly bool
	// withholdsSpec means that it gives no turns for now, so that only the slots which have had theirs get its spec.
	withholdsSpec bool
	// startsFirst means that a successor starts while the incumbent runs. That goes for drains and rebalancing, too.
	startsFirst bool
	isGlobal    bool

	clock clock
}

func newRollout(s *api.Service, spec *serviceSpec, dependency Unmet, c clock) *rollout {
	r := &rollout{status: s.UpdateStatus, config: spec.Update, isGlobal: spec.isGlobal(), clock: c}
	switch r.status.GetState() {
	case api.UpdateStatus_UPDATING:
		r.active = true
	case api.UpdateStatus_PAUSED:
		// Docker's clients know no other state for a rollout that waits for its promotion.
		r.held = progress.AwaitsPromotion(r.status)
		r.active, r.paused = r.held, !r.held
	case api.UpdateStatus_ROLLBACK_STARTED:
		r.active, r.rollback, r.config = true, true, spec.Rollback
	case api.UpdateStatus_ROLLBACK_PAUSED:
		r.paused, r.rollback, r.config = true, true, spec.Rollback
	}
	// replace-after never wins over the update order.
	r.startsFirst = r.config.GetOrder() == api.UpdateConfig_START_FIRST && !spec.exclusive()
	if r.idle() {
		return r
	}

	r.before = s.RolledOut
	r.started = store.Time(r.status.StartedAt)
	r.firstStarted = store.Time(cmp.Or(r.status.FirstStartedAt, r.status.StartedAt))
	r.retrying = r.active && r.status.Retrying

	// There is nothing to protect if no earlier spec has run. A rollback is the way out of trouble, so every restart gets its target.
	if r.before == nil || r.rollback {
		return r
	}
	r.returns = servicespec.AsksForRolledOut(s)
	awaitsPromotion := r.config.GetCanary() > 0 && !r.status.Canary.GetPromoted()
	// Deploying the earlier spec again is a way to abort the canaries.
	r.unpromoted = awaitsPromotion && !r.returns
	r.canariesOnly = r.unpromoted && r.active
	waitsForDependency := dependency.Why != ""
	r.withholdsSpec = r.paused || waitsForDependency || r.retrying || r.canariesOnly
	return r
}

// idle reports whether no rollout has begun, or the last one has completed.
func (r *rollout) idle() bool { return !r.active && !r.paused }

func (r *rollout) parallelism() int {
	if r.config.GetParallelism() == 0 {
		return math.MaxInt32
	}
	return count(r.config.Parallelism)
}

func (r *rollout) monitor() time.Duration { return duration(r.config.GetMonitor()) }

func (r *rollout) delay() time.Duration { return duration(r.config.GetDelay()) }

// failureWindow returns for how long the end of a new task counts against the update. It is the same as in SwarmKit.
func (r *rollout) failureWindow() time.Duration { return max(r.monitor(), r.delay()) }

// firstTasksPeriod returns how long the first new tasks must stay up before others are replaced.
func (r *rollout) firstTasksPeriod() time.Duration {
	period := r.monitor()
	if r.isGlobal {
		period -= min(period/2, dockerLead)
	}
	return min(period, maxFirstTasksPeriod)
}

// runsOnce reports whether a task has the restart condition none, and its slot is not about to get a new spec.
func (r *rollout) runsOnce(t *draft) bool {
	getsNewSpec := t.outdated && !r.withholdsSpec
	return t.restartCondition() == api.RestartPolicy_NONE && !getsNewSpec
}
