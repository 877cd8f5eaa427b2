package placement

import (
	"context"
	"slices"
	"time"

	"holdfast/errkind"
	"holdfast/internal/manager/engines/dispatcher"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/orchestrator"
	"holdfast/manager/state/store"
)

// leadership is a term of a leader. It is the store as the leader's tasks see it.
type leadership struct {
	*world
	reports *dispatcher.Leader
	tasks   []*job
	behind  int // the number of revisions that it has not applied yet
}

// job is a task of the leader, with what the package leader knows of it.
type job struct {
	task      leader.Task
	all       bool      // it must do a full pass
	seen      uint64    // the revision up to which it knows the changes
	due       time.Time // when it must run again, or zero
	busy      bool
	signalled bool // it must run for a reason outside of the store
}

// elect begins a term with tasks that know nothing. The new leader may not have applied yet what the last one has committed.
func (w *world) elect() {
	l := &leadership{world: w, behind: min(w.pick(6), max(0, len(w.roots)-1))}
	w.tracef("a new leader, which is %d revisions behind", l.behind)
	l.reports = &dispatcher.Leader{Store: l, ClusterID: clusterID, Clock: w.clock}
	for _, t := range []leader.Task{
		&orchestrator.Services{Store: l, ClusterID: clusterID, Clock: w.clock, Distrusts: w.distrusts},
		&orchestrator.Scheduler{Store: l, ClusterID: clusterID, Clock: w.clock},
		&orchestrator.FutureTimes{Store: l, Clock: w.clock, Doubts: w.distrusts},
		&orchestrator.Networks{Store: l, ClusterID: clusterID}, l.reports,
	} {
		l.tasks = append(l.tasks, &job{task: t, all: true, seen: l.Root().Revision()})
	}
	if w.storage != nil {
		l.tasks = slices.Insert(l.tasks, 0, w.storage.controller(l))
	}
	w.leader = l
}

func (l *leadership) Log() store.Log { return l.store.Log() }

// Root returns the state that the leader has applied.
func (l *leadership) Root() store.ReadTx {
	if l.behind > 0 {
		return l.roots[max(0, len(l.roots)-1-l.behind)]
	}
	return l.store.Root()
}

// Update writes, unless there is another leader by now. A leader can write only after it has applied everything.
func (l *leadership) Update(ctx context.Context, fn func(*store.Tx) error) (store.Result, error) {
	const deep = 3
	if !l.calm && l.depth < deep && l.pick(3) == 2 {
		l.happen()
	}
	if l.leader != l {
		return store.Result{}, errkind.New(errkind.NoLeader, "there is another leader")
	}
	l.behind = 0
	lost := !l.calm && l.pick(40) == 39
	if lost && l.pick(2) == 0 {
		l.tracef("the leader is lost before its transaction is committed")
		l.elect()
		return store.Result{}, errkind.New(errkind.UnknownOutcome, "the leader was lost")
	}
	r, err := l.store.Update(ctx, fn)
	l.check()
	if lost {
		l.tracef("the leader is lost after its transaction was committed")
		l.elect()
		return store.Result{}, errkind.New(errkind.UnknownOutcome, "the leader was lost")
	}
	return r, err
}

// work runs the tasks that have something to do, as leader.Run does.
func (l *leadership) work() {
	for _, j := range l.tasks {
		if l.leader == l && !j.busy {
			l.run(j)
		}
	}
}

// watchWorkers runs only the task that notices silent engines. It runs even if it is not due yet, because time is about to jump past the
// moment when it would be. After too long a gap, the task would blame itself for the silence, and no node would ever be down.
func (l *leadership) watchWorkers() {
	if j := l.tasks[len(l.tasks)-1]; !j.busy {
		j.signalled = true
		l.run(j)
	}
}

func (l *leadership) run(j *job) {
	root := l.Root()
	changes := leader.Changes{All: j.all}
	news, err := l.store.Changes(j.seen, int(root.Revision()-min(j.seen, root.Revision()))) //nolint:gosec // small
	if err != nil {
		l.fail("changes after %d: %v", j.seen, err)
	}
	concerns := store.Kinds(j.task.Kinds()...)
	for _, r := range news {
		for _, c := range r.Changes {
			if concerns&store.Kinds(c.Kind) != 0 {
				changes.Objects = append(changes.Objects, c)
			}
		}
	}
	j.seen = root.Revision()
	if !changes.All && len(changes.Objects) == 0 && !j.signalled && (j.due.IsZero() || l.now.Before(j.due)) {
		return
	}
	j.signalled = false
	before := l.store.Root().Revision()
	j.busy = true
	again, err := j.task.Run(context.Background(), changes)
	j.busy, j.all, j.due = false, err != nil, time.Time{}
	if again > 0 {
		j.due = l.now.Add(again)
	}
	if after := l.store.Root().Revision(); after != before || err != nil {
		l.tracef("%s: %v", j.task.Name(), err)
	}
	if err != nil && !errkind.Is(err, errkind.NoLeader) && !errkind.Is(err, errkind.UnknownOutcome) {
		l.fail("no task of the leader fails: %s: %v", j.task.Name(), err)
	}
}
