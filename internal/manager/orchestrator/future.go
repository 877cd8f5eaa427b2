package orchestrator

import (
	"context"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/rules/jobrun"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// FutureTimes corrects the times that a leader has stored while its clock was ahead. Timers count from these times, so they would hold
// restarts and updates up until the clock has caught up. Each such timer starts again. It implements leader.Task.
type FutureTimes struct {
	Store interface {
		Store
		Log() store.Log
	}
	Clock func() time.Time
	// Doubts reports whether a time from Clock may be wrong. The stored times may then be the right ones, so only those of work in
	// progress are replaced, and the others later. It may be nil.
	Doubts func(time.Time) bool

	postponed bool // some times were left for later
}

// doubtPoll is how often FutureTimes asks whether the clock is still in doubt, while it has postponed something.
const doubtPoll = 5 * time.Second

// Name implements leader.Task.
func (*FutureTimes) Name() string { return "correct times in the future" }

// Kinds implements leader.Task. The reconciler may derive a time from one that is not corrected yet, so changes are examined too.
func (*FutureTimes) Kinds() []holdfast.Kind {
	return []holdfast.Kind{
		holdfast.Kind_KIND_CLUSTER, holdfast.Kind_KIND_NODE, holdfast.Kind_KIND_SERVICE, holdfast.Kind_KIND_TASK, holdfast.Kind_KIND_RELEASE,
	}
}

// Signal implements leader.Task.
func (*FutureTimes) Signal() <-chan struct{} { return nil }

// Run implements leader.Task.
func (f *FutureTimes) Run(ctx context.Context, changes leader.Changes) (time.Duration, error) {
	// All times become the same one, because the verdict on a task names its update by the time at which that began.
	root, c := f.Store.Root(), correction{now: f.Clock().Round(0)}
	c.cautious = f.Doubts != nil && f.Doubts(c.now)
	if f.postponed && !c.cautious {
		changes.All = true
	}
	mayHaveWrongTasks := f.postponed
	f.postponed = f.postponed && c.cautious
	var wrong []state.Object
	examine := func(o state.Object) {
		if o == nil || !c.hasFutureMeta(o) && len(c.futureTimes(root, o)) == 0 {
			return
		}
		mayHaveWrongTasks, f.postponed = true, c.cautious
		if c.concerns(root, o) {
			wrong = append(wrong, o)
		}
	}
	for _, change := range changes.Objects {
		examine(change.New)
	}
	for _, kind := range f.Kinds() {
		// There may be very many tasks. If the change log has no time in the future, none of them has got one recently.
		if changes.All && (kind != holdfast.Kind_KIND_TASK || mayHaveWrongTasks || store.IsFuture(f.Store.Log().Latest(), c.now)) {
			for o := range store.TableOf(kind).After(root, "") {
				examine(o)
			}
		}
	}
	var again time.Duration
	if f.postponed {
		again = doubtPoll
	}
	return again, writeInParts(ctx, f.Store, wrong, func(tx *store.Tx, part []state.Object) error {
		for _, o := range part {
			if err := c.apply(tx, store.TableOf(store.KindOf(o).Number), o.GetID()); err != nil {
				return err
			}
		}
		return nil
	})
}

// correction is one pass of FutureTimes.
type correction struct {
	now      time.Time
	cautious bool
}

// futureTime is a field with a wrong time, and the time to put there.
type futureTime struct {
	field **types.Timestamp
	right *types.Timestamp
}

func (c correction) apply(tx *store.Tx, table *store.AnyTable, id string) error {
	o := table.Get(tx, id)
	if o == nil {
		return nil
	}
	o = table.Describe().Copy(o)
	for _, wrong := range c.futureTimes(tx, o) {
		*wrong.field = wrong.right
	}
	// A cautious pass changes the meta only of tasks. The other objects last, and people read when they were created.
	_, isTask := o.(*api.Task)
	if _, err := table.Update(tx, o); err != nil || c.cautious && !isTask {
		return err
	}
	return table.Backdate(tx, id)
}

// concerns reports whether an object may be corrected now.
func (c correction) concerns(tx store.ReadTx, o state.Object) bool {
	if !c.cautious {
		return true
	}
	switch o := o.(type) {
	case *api.Task:
		if !task.Running(o) || !task.Wanted(o) {
			return task.Wanted(o) || task.OnNode(o)
		}
		return progress.IsUnfinished(store.Services.Get(tx, o.ServiceID).GetUpdateStatus())
	case *api.Service:
		return progress.IsUnfinished(o.UpdateStatus)
	case *api.Node:
		return o.Status.State == api.NodeStatus_DOWN || o.Spec.Drain != nil
	}
	return false
}

// hasFutureMeta reports whether an object was created, or got its spec, in the future.
func (c correction) hasFutureMeta(o state.Object) bool {
	m := o.GetMeta()
	_, isTask := o.(*api.Task) // the time of its spec is not kept
	return c.isFuture(m.CreatedAt) || !isTask && c.isFuture(store.SpecAt(&m))
}

func (c correction) isFuture(at *types.Timestamp) bool {
	return at != nil && store.IsFuture(store.Time(at), c.now)
}

// futureTimes returns the wrong times in an object, apart from its meta. It does not change the object.
func (c correction) futureTimes(tx store.ReadTx, o state.Object) (wrong []futureTime) {
	for _, field := range eventTimes(o) {
		if c.isFuture(*field) {
			wrong = append(wrong, futureTime{field, store.Timestamp(c.now)})
		}
	}
	switch o := o.(type) {
	case *api.Service:
		if o.NextRun == nil {
			break
		}
		// The next run was perhaps computed a moment from now, by the clock of another leader.
		if latest := jobrun.Next(&o.Spec, c.now.Add(store.MaxSkew)); latest != nil && o.NextRun.Compare(latest) > 0 {
			wrong = append(wrong, futureTime{&o.NextRun, jobrun.Next(&o.Spec, c.now)})
		}
	case *api.Task:
		if !c.isFuture(o.SlotState.GetNextStart()) {
			break
		}
		// A task that fails before it is due passes the rest of its delay on, so a right time can be two delays ahead.
		delay, longest := restartDelays(tx, o)
		if c.isFuture(o.Meta.CreatedAt) || store.IsFuture(store.Time(o.SlotState.NextStart), c.now.Add(2*longest)) {
			wrong = append(wrong, futureTime{&o.SlotState.NextStart, store.Timestamp(c.now.Add(delay))})
		}
	}
	return wrong
}

// restartDelays returns the first and the longest pause before the restart of a task.
func restartDelays(tx store.ReadTx, t *api.Task) (first, longest time.Duration) {
	first, err := types.DurationFromProto(t.Spec.Restart.GetDelay())
	if err != nil { // it has none
		first = servicespec.DefaultRestartDelay
	}
	spec := store.Services.Get(tx, t.ServiceID).GetSpec()
	longest, _ = types.DurationFromProto(spec.RestartMaxDelay) // 0 if it has none
	return first, max(first, longest)
}

// eventTimes returns the fields of an object that say when something has happened, and from which a timer counts.
func eventTimes(o state.Object) (fields []**types.Timestamp) {
	switch o := o.(type) {
	case *api.Cluster:
		return append(fields, &o.NetworkKeysAt)
	case *api.Node:
		fields = append(fields, &o.Status.Since)
		if o.Spec.Drain != nil {
			fields = append(fields, &o.Spec.Drain.Since)
		}
	case *api.Release:
		if o.RollbackWait != nil {
			fields = append(fields, &o.RollbackWait.Since)
		}
	case *api.Service:
		return eventTimesOfService(o)
	case *api.Task:
		fields = append(fields, &o.AssignedAt, &o.RunningAt, &o.EndedAt)
		if s := o.SlotState; s != nil {
			fields = append(fields, &s.StopRequestedAt)
			if s.Verdict != nil {
				fields = append(fields, &s.Verdict.Update, &s.Verdict.At)
			}
			for i := range s.Restarts {
				fields = append(fields, &s.Restarts[i])
			}
		}
	}
	return fields
}

func eventTimesOfService(s *api.Service) (fields []**types.Timestamp) {
	if u := s.UpdateStatus; u != nil {
		fields = append(fields, &u.StartedAt, &u.FirstStartedAt, &u.CompletedAt)
		if u.Progress != nil {
			fields = append(fields, &u.Progress.ReleasedAt)
		}
		if u.Canary != nil {
			fields = append(fields, &u.Canary.HeldAt)
		}
	}
	if s.JobStatus != nil {
		fields = append(fields, &s.JobStatus.LastExecution)
	}
	return fields
}
