package ownership_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/leader/expiry"
	"holdfast/internal/model/kinds"
	"holdfast/internal/wire/descriptors"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

const stepsPerSeed = 300

// eachSeed runs a test for some seeds, and with HOLDFAST_SOAK for 50 times as many. To repeat one, run TestLaws/seed=7$, for example.
func eachSeed(t *testing.T, seeds uint64, test func(t *testing.T, seed uint64)) {
	if os.Getenv("HOLDFAST_SOAK") != "" {
		seeds *= 50
	}
	for seed := range seeds {
		if !t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { test(t, seed) }) {
			return
		}
	}
}

// TestLaws checks the laws in laws_test.go on random histories.
func TestLaws(t *testing.T) {
	files := loadFiles(t)
	eachSeed(t, 40, func(t *testing.T, seed uint64) { play(t, files, seed) })
}

// model plays one history on a cluster, and follows its change log.
type model struct {
	*cluster
	random           *rand.Rand
	removals, leases int // how many operations in a hundred remove a resource, or set a time to live

	world    world
	revision uint64 // that world belongs to
	events   []string

	expiry      *expiry.Server
	serial      int      // makes the names of members and the IDs of requests unique
	repeatable  *request // the last request that has changed something, while the cluster remembers it
	backup      *storetest.Snapshot
	backupWorld world
}

// request is a client's transaction with its outcome.
type request struct {
	who        client
	operations []*holdfast.Operation
	reply      *holdfast.TxnResponse
	err        error
}

// play runs the history that a seed draws.
func play(t *testing.T, files *descriptors.Files, seed uint64) {
	synctest.Test(t, func(t *testing.T) {
		m := &model{cluster: newCluster(t, files), random: rand.New(rand.NewPCG(seed, 0))}
		m.removals, m.leases = 2+m.random.IntN(30), m.random.IntN(15)
		m.world = world{map[string]*api.Resource{}, map[string]*api.Resource{}}
		m.startMember(storetest.Save(t, m.Store.Image()))

		for range stepsPerSeed {
			m.step()
			m.follow()
		}
		m.releaseEverything()
	})
}

func (m *model) note(format string, args ...any) {
	m.events = append(m.events, fmt.Sprintf(format, args...))
}

// obey ends the test after a violation, and shows the events that have led to it.
func (m *model) obey(violation error) {
	m.t.Helper()
	if violation != nil {
		const shown = 15
		m.t.Fatalf("%v\nafter:\n%s\nwith:\n%v", violation, strings.Join(m.events[max(0, len(m.events)-shown):], "\n"), m.world)
	}
}

func (m *model) step() {
	switch roll := m.random.IntN(100); {
	case roll < 74:
		m.finishWrite(m.beginWrite())
	case roll < 86:
		m.sweepWithFaults()
	case roll < 90:
		m.expire()
	case roll < 94:
		m.replay()
	case roll < 95:
		m.note("another manager leads")
		m.startMember(storetest.Save(m.t, m.Store.Image()))
	case roll < 97:
		m.loseWrite()
	case roll < 98:
		m.note("compaction")
		_, err := m.Store.Compact(m.t.Context(), 0)
		m.check(err)
		m.repeatable = nil
	default:
		m.backUpOrRestore()
	}
}

// follow advances the world to the last revision, and checks the laws for each revision on the way.
func (m *model) follow() {
	log := m.Store.Log()
	for revision := range log.Between(m.revision, log.Revision()) {
		list, err := log.At(revision.Revision)
		m.check(err)
		before := m.world
		m.world, m.revision = before.after(revision), revision.Revision
		m.note("revision %d by %s changes %d: %s", m.revision, revision.Request.Caller, len(revision.Changes), revision.Request.Message)
		m.obey(checkRevision(before, m.world, revision, list))
	}
}

// startMember replaces the leader with a new manager that has loaded a snapshot.
func (m *model) startMember(snapshot *storetest.Snapshot) {
	m.serial++
	member := storetest.NewScript(m.t, fmt.Sprint("m", m.serial, "x"), store.Options{Clock: time.Now})
	member.Restore(snapshot)
	member.Elect(member.Store.Applied().Term + 1)

	m.serve(member)
	m.deletions = &leader.Deletions{Store: faultyStore{member.Store, m}}
	m.expiry = expiry.New(member.Store)
	m.revision = member.Store.Root().Revision()
}

func (m *model) backUpOrRestore() {
	if m.backup == nil || m.chance(50) {
		m.note("backup")
		m.backup, m.backupWorld = storetest.Save(m.t, m.Store.RefoundCounted(holdfast.Peer{RaftID: uint64(m.serial)})), m.world.clone()
		return
	}

	m.note("restore of the backup")
	m.world, m.repeatable = m.backupWorld.clone(), nil
	m.startMember(m.backup)
	m.obey(checkList(m.world, m.Store.Root()))
}

// beginWrite sends a random transaction, and leaves it uncommitted. Its outcome is known once the channel is closed.
func (m *model) beginWrite() (*request, <-chan struct{}) {
	m.follow()
	m.serial++
	r := &request{who: m.drawClient()}
	r.who.requestID = fmt.Sprintf("%d.%016d", m.revision, m.serial)
	r.operations = m.drawTransaction(r.who)

	done := make(chan struct{})
	m.Auto(false)
	go func() {
		defer close(done)
		r.reply, r.err = m.txn(r.who, r.operations...)
	}()
	synctest.Wait()
	m.Auto(true)
	return r, done
}

// finishWrite commits a transaction, and compares its outcome with the prediction. That checks laws 8 and 9.
func (m *model) finishWrite(r *request, done <-chan struct{}) {
	m.Commit()
	<-done
	m.note("%+v sends %v: %v", r.who, m.world.describe(r.operations), r.err)

	want, isAccepted := m.world.predict(r.who, r.operations)
	got := m.world
	revision, hasChanged := m.Store.Log().Get(m.revision + 1)
	hasChanged = hasChanged && revision.Request.ID == r.who.requestID
	if hasChanged {
		got, m.repeatable = m.world.after(revision), r
	}
	if isAccepted != (r.err == nil) || got.String() != want.String() {
		m.obey(fmt.Errorf("laws 8 and 9: want success: %t, and:\n%v\nbut the result is:\n%v", isAccepted, want, got))
	}

	m.follow()
	for i, o := range r.reply.GetObjects() {
		removal := r.operations[i].GetRemove()
		if removal == nil {
			continue
		}
		if remains := got.byID(removal.ID) != nil; remains != kinds.IsDeleting(o.GetResource()) {
			m.obey(fmt.Errorf("law 8: the resource remains: %t, but the reply has %v", remains, o))
		}
		if removal.Purge {
			delete(m.world.previous, removal.ID)
		}
	}
}

// loseWrite lets the leader lose an uncommitted transaction, and win the next election. Its tasks keep their state.
func (m *model) loseWrite() {
	r, done := m.beginWrite()
	term := m.Store.Applied().Term
	m.Store.Lost(term)
	<-done
	m.Elect(term + 1)

	m.note("the leader loses %v: %v", m.world.describe(r.operations), r.err)
	if m.Store.Root().Revision() != m.revision {
		m.obey(fmt.Errorf("law 8: the lost request %s has changed something", r.who.requestID))
	}
}

func (m *model) replay() {
	first := m.repeatable
	if first == nil {
		return
	}

	reply, err := m.txn(first.who, first.operations...)
	hasSameMark := func(a, b *holdfast.Object) bool { return a.GetResource().DeletedAt.Equal(b.GetResource().DeletedAt) }
	isSame := err == nil && reply.Revision == first.reply.Revision && slices.EqualFunc(reply.Objects, first.reply.Objects, hasSameMark)
	if !isSame || m.Store.Root().Revision() != m.revision {
		m.obey(fmt.Errorf("law 8: the replay returns %v and %v, after %v", reply, err, first.reply)) //nolint:errorlint // it may be nil
	}
}

func (m *model) expire() {
	time.Sleep(time.Duration(m.random.IntN(50)) * time.Second)
	_, err := m.expiry.Run(m.t.Context(), leader.Changes{All: true})
	m.check(err)
}

// sweepWithFaults runs the leader's task once. If that succeeds, nothing may be left to do.
func (m *model) sweepWithFaults() (hasSucceeded bool) {
	_, err := m.deletions.Run(m.t.Context(), leader.Changes{})
	m.follow()
	if errkind.Is(err, errkind.UnknownOutcome) {
		return false
	}
	m.obey(err)
	m.obey(checkSwept(m.world))
	return true
}

// releaseEverything checks law 6.
func (m *model) releaseEverything() {
	m.changeCluster(func(c *api.Cluster) { c.Spec.ResourceQuota = &api.ResourceQuota{Bytes: 1} })
	m.follow()
	for _, key := range m.world.keys() {
		if m.world.isDoomed(key) {
			m.must(update(m.world.items[key], releaseAll))
		}
	}

	m.deletions.Store = m.Store
	m.sweepWithFaults()
	if slices.ContainsFunc(m.world.keys(), m.world.isDoomed) {
		m.obey(fmt.Errorf("law 6: a marked resource is left at revision %d", m.revision))
	}
}

// faultyStore lets clients write between the leader's transactions, and makes some of those fail.
type faultyStore struct {
	*store.MemoryStore
	m *model
}

func (s faultyStore) Update(ctx context.Context, fn func(*store.Tx) error) (store.Result, error) {
	m, unknown := s.m, errkind.New(errkind.UnknownOutcome, "the test has lost the outcome")
	switch {
	case m.chance(5):
		return store.Result{}, unknown
	case m.chance(25):
		m.finishWrite(m.beginWrite())
	case m.chance(25): // the leader's transaction reads the client's before that is committed
		defer m.finishWrite(m.beginWrite())
	}

	result, err := s.MemoryStore.Update(ctx, fn)
	if err == nil && m.chance(5) {
		return store.Result{}, unknown
	}
	return result, err
}
