package managerengine

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/clusterstate"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/watch"
)

const (
	heartbeat = 500 * time.Millisecond // engines begin an election after ten seconds
	// maxBehind is how many changes may wait for an engine. After more, it is compared with the state instead.
	maxBehind = 4096
	// gather is the pause after passing changes on. An engine syncs its disk for each message, and takes that time from the writers.
	gather    = 50 * time.Millisecond
	applyPoll = 20 * time.Millisecond
	// maxLeap bounds how far a term or an index is guessed ahead of what is known, as a power of two.
	maxLeap = 40
)

var (
	errForeign  = errors.New("the engine stores the state of another swarm, which Holdfast does not overwrite")
	errNewer    = errors.New("the engine receives its feed from a later incarnation of the cluster")
	errReplaced = errors.New("this manager's state was replaced")
)

// feed keeps one manager engine up to date.
type feed struct {
	*Feeder
	engine  member
	log     raftLog
	takes   func() // called once the engine is up to date
	members []member
	names   names
	guesses int       // of the engine's position, since it has last answered
	visited time.Time // when meetAsVisitor has last connected

	renewals <-chan chan struct{} // see running
}

// run brings the engine up to date, and keeps it so until something fails.
func (f *feed) run(ctx context.Context) error {
	if err := f.Confirm(ctx); err != nil { // else two leaders would outbid each other's terms
		return err
	}
	var tx store.ReadTx
	w, err := f.Store.ViewAndWatch(maxBehind, func(view store.ReadTx) error {
		tx = view
		return nil
	}, append(fedKinds(), holdfast.Kind_KIND_CLUSTER)...)
	if err != nil {
		return err
	}
	defer w.Stop() //nolint:errcheck // it fails only if the store was closed
	if clusterstate.IsHandedBack(store.Clusters.Get(tx, f.ClusterID)) {
		return clusterstate.ErrHandedBack()
	}
	if err := f.catchUp(ctx, tx); err != nil {
		return err
	}
	f.guesses, f.names = 0, namesOf(leanObjects(tx))
	f.log.box.leaderless.Store(false)
	f.takes()
	ticker := time.NewTicker(heartbeat)
	defer ticker.Stop()
	for err == nil {
		select {
		case e := <-w.Events():
			err = f.pass(ctx, w, e)
			time.Sleep(gather)
		case done := <-f.renewals:
			if err = f.renewMark(ctx); err == nil {
				err = f.awaitMark(ctx)
			}
			close(done)
		case <-ticker.C:
			if slices.Equal(f.members, f.managers()) {
				err = cmp.Or(w.Err(), f.log.append(ctx))
			} else {
				err = f.renewMark(ctx)
			}
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	return err
}

// catchUp gives the engine a state. A snapshot is the last resort: it makes the engine report an event for every object.
func (f *feed) catchUp(ctx context.Context, tx store.ReadTx) error {
	last, err := f.readMark(ctx)
	switch {
	case errors.Is(err, errForeign):
		return f.meetForeign(ctx, tx, f.log.link)
	case status.Code(err) == codes.PermissionDenied:
		return errors.Join(err, f.meetAsVisitor(ctx, tx))
	case err != nil:
		return err
	}
	// An empty engine knows the managers of the time when it has joined.
	if knowsLeader := last == nil && f.guesses == 0 || last != nil && slices.Contains(last.Members, f.self()); !knowsLeader {
		return f.guess(ctx, tx, cmp.Or(last, &mark{}))
	}
	switch err := f.log.begin(ctx, cmp.Or(last, &mark{}).Term); {
	case errors.Is(err, errSilent):
		f.guesses++
		return err
	case err != nil:
		return err
	case last == nil:
		return f.replace(ctx, tx, f.log.index+1)
	}
	f.log.indexTerm, f.members = last.Term, last.Members
	committed := f.log.index
	if err := f.renewMark(ctx); errors.Is(err, errRejected) {
		return f.replace(ctx, tx, committed+1)
	} else if err != nil {
		return err
	}
	return f.sendDifference(ctx, tx)
}

// sendDifference sends what the engine has missed, and checks the result. An engine also acknowledges an entry that it cannot apply.
func (f *feed) sendDifference(ctx context.Context, tx store.ReadTx) error {
	has, err := f.applied(ctx)
	if err != nil {
		return err
	}
	missed := difference(has, tx)
	if len(missed) == 0 {
		return nil
	}
	if err := f.log.apply(ctx, namesOf(slices.Values(has)).withoutConflicts(missed)); err != nil {
		return err
	}
	if err := f.renewMark(ctx); err != nil {
		return err
	}
	has, err = f.applied(ctx)
	if err != nil || len(difference(has, tx)) == 0 {
		return err
	}
	f.Logger.Warn("a manager engine has not applied the changes that it had missed, so a snapshot is sent to it",
		"node", f.engine.NodeID)
	return f.replace(ctx, tx, f.log.index+1)
}

// readMark returns the engine's mark, or nil if its store is empty. It fails if the engine is not this cluster's to feed.
func (f *feed) readMark(ctx context.Context) (*mark, error) {
	c, err := f.log.cluster(ctx)
	if err != nil || c == nil {
		return nil, err
	}
	incarnation, _ := f.Store.Position()
	switch last := markOf(c); {
	case last == nil:
		return nil, errForeign
	case last.Incarnation > incarnation && !f.log.box.leaderless.Load():
		return nil, errNewer
	default:
		return last, nil
	}
}

// guess sends a snapshot to an engine whose answers do not reach this manager, since it does not know its address. Term and index are
// far above the last that are known, and further with each attempt.
func (f *feed) guess(ctx context.Context, tx store.ReadTx, last *mark) error {
	f.guesses++
	leap := uint64(1) << min(16+4*f.guesses, maxLeap)
	f.log.term = max(last.Term, f.log.box.term.Load()) + leap
	return f.replace(ctx, tx, last.Index+leap)
}

func (f *feed) replace(ctx context.Context, tx store.ReadTx, index uint64) error {
	f.members = f.managers()
	c, err := f.marked(index)
	if err != nil {
		return err
	}
	s := &api.Snapshot{Store: snapshotOf(tx, c)}
	for _, m := range append(slices.Clone(f.members), f.engine) {
		s.Membership.Members = append(s.Membership.Members, m.forEngine())
	}
	return f.log.replace(ctx, index, s)
}

// marked returns the present cluster object, with the mark for an entry.
func (f *feed) marked(index uint64) (*api.Cluster, error) {
	incarnation, _ := f.Store.Position()
	tx := f.Store.Root()
	c := store.Clusters.Get(tx, f.ClusterID)
	return leanCluster(c, f.unlockKeyOf(c), mark{incarnation, f.log.term, index, f.members}, tx.Revision())
}

// renewMark sends the present managers and the cluster object.
func (f *feed) renewMark(ctx context.Context) error {
	now := f.managers()
	entries, err := memberChanges(f.members, now)
	if err != nil {
		return err
	}
	f.members = now
	c, err := f.marked(f.log.index + uint64(len(entries)) + 1)
	if err != nil {
		return err
	}
	e, err := entryOf(action(api.StoreActionKind_STORE_ACTION_UPDATE, c))
	if err != nil {
		return err
	}
	return f.log.append(ctx, append(entries, e)...)
}

// applied returns the engine's objects, once it has applied the last entry, which must be a mark.
func (f *feed) applied(ctx context.Context) ([]state.Object, error) {
	if err := f.awaitMark(ctx); err != nil {
		return nil, err
	}
	return f.log.objects(ctx)
}

// awaitMark returns once the engine has applied the last entry, which must be a mark.
func (f *feed) awaitMark(ctx context.Context) error {
	for end := time.Now().Add(answerTimeout); time.Now().Before(end); time.Sleep(applyPoll) {
		switch last, err := f.readMark(ctx); {
		case err != nil:
			return err
		case last != nil && last.Term == f.log.term && last.Index == f.log.index:
			return nil
		}
	}
	return errSilent
}

// pass sends the change in an event, and those that wait behind it.
func (f *feed) pass(ctx context.Context, w *watch.Watcher, e any) error {
	var actions []api.StoreAction
	needsMark := false
	for n := 0; ; n, e = n+1, <-w.Events() {
		switch e := e.(type) {
		case state.EventReset:
			return errReplaced
		case state.EventChange:
			a, isFed := actionOf(e.Change)
			if isFed {
				actions = append(actions, a)
			}
			// A removal leaves no version in the engine's store, so the mark has to show how new that is.
			needsMark = needsMark || e.Kind == holdfast.Kind_KIND_CLUSTER || isFed && e.New == nil
		}
		if err := w.Err(); err != nil {
			return err
		}
		if len(w.Events()) == 0 || n == maxBehind {
			break
		}
	}
	if err := f.log.apply(ctx, f.names.withoutConflicts(actions)); err != nil || !needsMark {
		return err
	}
	return f.renewMark(ctx)
}

// managers returns Holdfast's managers.
func (f *feed) managers() (all []member) {
	for _, p := range f.Store.Applied().Peers {
		all = append(all, member{p.RaftID, p.NodeID, p.Addr})
	}
	return all
}

func (f *feed) self() member {
	p, _ := f.Store.Applied().Peer(f.RaftID)
	return member{p.RaftID, p.NodeID, p.Addr}
}
