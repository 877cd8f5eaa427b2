package reconcile

import (
	"slices"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
)

// maxRolledOutBytes bounds the spec in Service.RolledOut, because the service must have room for two specs of the largest size.
const maxRolledOutBytes = 32 << 10

// transition is a new state of the rollout that is written alone, without any change to a task.
type transition struct {
	status    *api.UpdateStatus
	rolledOut *api.RolledOut
	rollBack  string // see Result.RollBack
}

func (t *transition) result(stored *api.Service) Result {
	s := *stored
	s.UpdateStatus, s.RolledOut = t.status, t.rolledOut
	return Result{Service: &s, RollBack: t.rollBack}
}

// beginning is stage 4. It begins a rollout, and records what the later stages must know of the time before it.
type beginning struct {
	rollout *rollout
	// rolledOut is Service.RolledOut. It outlasts a change of the spec during a rollout, so that it never names a spec that was only tried.
	rolledOut *api.RolledOut
	verdict   *api.Verdict
	clock     clock
}

// decide returns the transition that begins a rollout, or that prepares one which a user has resumed or rolled back. Otherwise it is nil.
func (b beginning) decide(slots []*slot) *transition {
	status := b.rollout.status
	switch {
	case status == nil && slices.ContainsFunc(slots, (*slot).needsUpdate):
		status = b.prepare(&api.UpdateStatus{State: api.UpdateStatus_UPDATING, Message: inProgress}, slots)
	case b.rollout.active && (status.StartedAt == nil || status.Progress == nil): // a user's command has set only the state
		status = b.prepare(status.Copy(), slots)
	case b.wasPremature(slots):
		status = b.prepare(&api.UpdateStatus{State: api.UpdateStatus_UPDATING, Message: inProgress, StartedAt: status.StartedAt}, slots)
	case b.rollout.idle():
		return nil
	}
	// A rollout that was begun without RolledOut, as by SwarmKit, gets it here too.
	rolledOut := b.rolledOut
	if rolledOut == nil && !b.rollout.rollback {
		rolledOut = findEarlierSpec(slots)
	}
	if status == b.rollout.status && rolledOut == b.rolledOut {
		return nil
	}
	return &transition{status: status, rolledOut: rolledOut}
}

// wasPremature reports whether an update has completed only because a node had fallen silent. It then goes on, so that its failure action
// still applies. Waiting for each confirmation instead would let the docker CLI return before the update has completed.
func (b beginning) wasPremature(slots []*slot) bool {
	if b.rollout.status.GetState() != api.UpdateStatus_COMPLETED || b.verdict.GetState() != api.Verdict_TRYING || len(slots) == 0 {
		return false
	}
	return !slices.ContainsFunc(slots, func(s *slot) bool { return s.frozen || !isDown(s.current.node) || !task.Running(s.current.Task) })
}

// prepare completes the status of a rollout that begins.
func (b beginning) prepare(status *api.UpdateStatus, slots []*slot) *api.UpdateStatus {
	if status.StartedAt == nil {
		status.StartedAt = b.clock.timestamp()
	}
	// Despite its name, IdleSlots is how many slots serve as the rollout begins. The surveyor blames the rollout only if fewer do later.
	status.Progress = &api.UpdateProgress{}
	serving := countServing(slots)
	for _, s := range slots {
		isAwaited := b.wasStoppedByUpdate(s.current) && !wasDisplaced(s.current, serving)
		if !s.frozen && (s.serving() != nil || isAwaited) {
			status.Progress.IdleSlots++
		}
	}
	return status
}

// wasStoppedByUpdate reports whether an update is the reason why a task's slot does not serve. A slot for which there never was room must
// not count, because the rollout would wait for it for ever.
func (b beginning) wasStoppedByUpdate(t *draft) bool {
	// A rollout without a record of its progress has not recorded that either. A slot with the new spec may have been stopped before a pause.
	status := b.rollout.status
	hasBegunBefore := status.GetRetrying() || (status.GetStartedAt() != nil && status.State == api.UpdateStatus_UPDATING)
	mustGuess := hasBegunBefore && status.Progress == nil
	hasNewSpec := !t.outdated && t.stored != nil

	return b.rollout.isInterrupted(t) || (mustGuess && hasNewSpec)
}

// findEarlierSpec returns the spec of an outdated slot that has run, or nil. A spec that has never run is nothing to fall back on.
func findEarlierSpec(slots []*slot) *api.RolledOut {
	// The slots that serve come first. One whose node is down may have missed several updates.
	serving := slices.DeleteFunc(slices.Clone(slots), func(s *slot) bool { return s.serving() == nil })
	for _, s := range slices.Concat(serving, slots) {
		if !s.needsUpdate() {
			continue
		}
		// The current task may be between two restarts, so its history counts, too.
		i := slices.IndexFunc(s.tasks, func(t *draft) bool { return t.hasRun() && servicespec.SameWork(&t.Spec, &s.current.Spec) })
		if i >= 0 {
			return rolledOutBy(s.tasks[i])
		}
	}
	return nil
}

// rolledOutBy returns the value for Service.RolledOut that names the spec of a task.
func rolledOutBy(t *draft) *api.RolledOut {
	found := &api.RolledOut{SpecVersion: t.SpecVersion, Endpoint: t.Endpoint.GetSpec()}
	spec := t.Spec
	spec.Placement = t.placement() // a change of the placement alone may have replaced no task
	if spec.Size() <= maxRolledOutBytes {
		found.Task = &spec
	}
	return found
}
