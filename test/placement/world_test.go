package placement

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

const clusterID = "c"

// world is a cluster in virtual time.
type world struct {
	// pick makes all decisions: it returns a number from 0 to n-1. Small numbers mean less trouble, so that a failure gets simpler
	// when the decisions get smaller.
	pick func(n int) int

	store   *store.MemoryStore
	now     time.Time
	wall    wallClock
	seen    store.ReadTx   // the state that was checked last
	roots   []store.ReadTx // the last states, for a new leader that has not applied all of them
	leader  *leadership
	engines []*engine
	late    []*holdfast.TaskReport // reports that have not arrived
	names   int                    // for nodes and images
	depth   int                    // of events during other events
	byUser  bool                   // the revision that is being checked is not the leader's
	calm    bool                   // nothing breaks any more
	trace   []string
	past    past
	rested  uint64             // the revision that checkAtRest has seen last
	storage *storage           // nil unless the run is about cluster volumes
	specs   []*api.ServiceSpec // of the services that this run uses
}

// failure is the panic of a failed check.
type failure struct{ text string }

func (w *world) fail(format string, args ...any) { panic(failure{fmt.Sprintf(format, args...)}) }

func (w *world) tracef(format string, args ...any) {
	w.trace = append(w.trace, fmt.Sprintf("%8.2f r%d ", w.now.Sub(storetest.Start()).Seconds(), w.store.Root().Revision())+fmt.Sprintf(format, args...))
}

// run simulates a cluster for a number of events, and then until it has recovered. It returns what failed, with the last
// events and all tasks, or "".
func run(t testing.TB, steps int, pick func(n int) int) (failed string) {
	return runWith(t, steps, pick, (*world).someServices, (*world).happen)
}

// runWith is run with other services, or another source of events.
func runWith(t testing.TB, steps int, pick func(n int) int, services func(*world) []*api.ServiceSpec, happen func(*world)) (failed string) {
	w := &world{pick: pick, now: storetest.Start(), past: newPast()}
	w.specs = services(w)
	w.store = storetest.NewLeader(t, "m", store.Options{ClusterID: clusterID, Clock: w.clock, Distrusts: w.distrusts}).Auto(true).Store
	defer w.explainFailure(&failed)
	w.seen = w.store.Root()
	w.elect()
	history := []int64{3, 0, -1}[w.pick(3)]
	w.update(fmt.Sprintf("a cluster with a history of %d", history), func(tx *store.Tx) error {
		spec := api.ClusterSpec{Controllers: true, Orchestration: api.OrchestrationConfig{TaskHistoryRetentionLimit: history}}
		_, err := store.Clusters.Create(tx, &api.Cluster{ID: clusterID, Format: store.Format, Spec: spec})
		return err
	})
	w.update("networks", func(tx *store.Tx) error {
		if err := rules.CreateDefaultNetworks(tx); err != nil {
			return err
		}
		if err := replaceTiny(tx); err != nil {
			return err
		}
		_, err := rules.CreateNetwork(tx, &api.NetworkSpec{
			Annotations: api.Annotations{Name: small}, IPAM: &api.IPAMOptions{Configs: []*api.IPAMConfig{{Subnet: "10.8.0.0/26"}}},
		})
		return err
	})
	for range engines {
		w.join()
	}
	for range steps {
		happen(w)
	}
	w.correctClock()
	w.recover()
	return ""
}

// explainFailure must be deferred. It turns the panic of a failed check into a text with the last events and all tasks.
func (w *world) explainFailure(failed *string) {
	p := recover()
	if p == nil {
		return
	}
	f, ok := p.(failure)
	if !ok {
		panic(p)
	}
	for _, t := range find(w.store.Root(), store.All()) {
		w.tracef("has %s", describe(t))
	}
	*failed = f.text + "\n" + strings.Join(w.trace[max(0, len(w.trace)-100):], "\n")
}

// update makes a change that is not the leader's own. It is refused if there are no addresses for it.
func (w *world) update(what string, fn func(tx *store.Tx) error) {
	w.tracef("%s", what)
	if _, err := w.store.Update(context.Background(), fn); err != nil && !errkind.Is(err, errkind.Limit) {
		w.fail("%s: %v", what, err)
	}
	w.byUser = true
	w.check()
	w.byUser = false
}

// check looks at the newest revision, if there is one.
func (w *world) check() {
	now := w.store.Root()
	if now.Revision() == w.seen.Revision() {
		return
	}
	if w.storage == nil { // a slot with a cluster volume has other rules, which the storage checks
		for _, c := range w.checksInForce() {
			if wrong := c.wrong(w.seen, now); wrong != "" {
				w.fail("%s: %s", c.name, wrong)
			}
		}
		w.remember(w.seen, now)
	}
	const most = 6
	w.roots = append(w.roots, now)
	w.roots = w.roots[max(0, len(w.roots)-most):]
	w.seen = now
}

// happen lets one thing happen.
func (w *world) happen() {
	w.depth++
	defer func() { w.depth-- }()
	if w.storage != nil {
		w.storage.happen()
		return
	}
	switch n := w.pick(20); {
	case n < 5:
		w.leader.work()
	case n < 6:
		w.catchUp()
	case n < 10:
		w.engines[w.pick(len(w.engines))].work()
	case n < 13:
		w.deliver()
	case n < 15:
		w.pass([]time.Duration{100 * time.Millisecond, time.Second, 5 * time.Second, 20 * time.Second, 70 * time.Second}[w.pick(5)])
	case n < 18:
		w.use()
	case n < 19:
		w.trouble()
	default:
		w.elect()
	}
}

// catchUp lets some seconds pass without trouble, so that the next trouble finds tasks that run.
func (w *world) catchUp() {
	if w.depth == 1 {
		w.calm = true
		w.work(time.Duration(1+w.pick(20)) * time.Second)
		w.calm = false
	}
}

// pass lets time pass. The engines send heartbeats meanwhile, and the leader looks for silent ones: after a longer gap, it would blame
// itself.
func (w *world) pass(d time.Duration) {
	const beat = 2 * time.Second
	for ; d > 0; d -= beat {
		w.leader.watchWorkers()
		w.now = w.now.Add(min(d, beat))
		w.endProbation()
		r := &holdfast.WorkersReport{}
		for _, e := range w.engines {
			if e.connected {
				r.Nodes = append(r.Nodes, &holdfast.NodeReport{NodeID: e.id})
			}
		}
		w.report(r)
	}
}

// deliver brings some reports of tasks to the leader: in any order, and some of them again later.
func (w *world) deliver() {
	r := &holdfast.WorkersReport{}
	for range min(len(w.late), 1+w.pick(4)) {
		at := w.pick(len(w.late))
		r.Tasks = append(r.Tasks, w.late[at])
		if w.pick(4) < 3 {
			w.late = append(w.late[:at:at], w.late[at+1:]...)
		}
		if len(w.late) == 0 {
			break
		}
	}
	w.report(r)
}

// report sends a report to the leader. If that fails, the reports of tasks are sent again.
func (w *world) report(r *holdfast.WorkersReport) (ok bool) {
	if len(r.Nodes)+len(r.Tasks) == 0 {
		return true
	}
	for _, t := range r.Tasks {
		w.tracef("%s reports that %s is %v", t.NodeID, short(t.TaskID), t.Status.State)
	}
	if _, err := w.leader.reports.Report(context.Background(), r); err != nil {
		w.late = append(w.late, r.Tasks...)
		return false
	}
	return true
}

// recover ends all trouble, but one node may stay away. Then each service must get what it wants, and after that nothing may be written
// any more. The same must be true after another node is drained.
func (w *world) recover() {
	w.tracef("nothing breaks any more")
	w.calm = true
	gone, drained := w.engines[0], w.engines[1]
	for _, e := range w.engines {
		w.label(e, "no")
		if w.available(e, api.NodeSpec_ACTIVE); !e.connected && e != gone {
			e.connect()
		}
	}
	w.work(5 * time.Minute)
	w.checkServed()
	w.suspend()
	w.resume()
	w.settle()
	w.loseHome()
	w.acceptLosses()
	w.failMigration()
	w.breakDisk(w.engines[2])
	w.available(drained, api.NodeSpec_DRAIN)
	w.settle()
	w.drainAsDocker(drained)
	w.settle()
	if left := slices.DeleteFunc(find(w.store.Root(), store.ByNodeID(drained.id)), ended); slices.ContainsFunc(left, onNode) {
		w.fail("a drain through Docker's API empties the node: %s", describe(left[0]))
	}
}

func (w *world) settle() {
	const long, idle = 12 * time.Minute, 6 * time.Minute // a task that failed often is started again after 5 minutes
	w.work(long)
	if missing := w.missing(); missing != "" {
		w.fail("the wanted number is reached: %s", missing)
	}
	if uneven := w.uneven(); uneven != "" {
		w.fail("tasks are evened out: %s", uneven)
	}
	if w.work(idle) > 0 {
		w.fail("an idle cluster writes nothing")
	}
}

// endless is the number of revisions after which nobody need wait any more for a cluster to settle.
const endless = 2000

// The time that passes in a step of work, depending on whether it has written something.
const (
	busyStep = 10 * time.Millisecond
	idleStep = 5 * time.Second
)

// work lets everybody do what is to be done for some time, and returns the number of revisions.
func (w *world) work(d time.Duration) (revisions uint64) {
	first := w.store.Root().Revision()
	second, atSecond := w.now, first
	for end := w.now.Add(d); w.now.Before(end); {
		before := w.store.Root().Revision()
		if before-first > endless {
			w.fail("it settles: there were more than %d revisions", endless)
		}

		// With an unlimited history, it would take minutes to reach that number.
		const mostPerSecond = 200
		if w.now.Sub(second) >= time.Second {
			second, atSecond = w.now, before
		} else if before-atSecond > mostPerSecond {
			w.fail("it settles: there were more than %d revisions in a second", mostPerSecond)
		}

		for _, e := range w.engines {
			e.work()
		}
		late := w.late
		w.late = nil
		w.report(&holdfast.WorkersReport{Tasks: late})
		w.leader.work()
		if w.store.Root().Revision() == before {
			if !w.wall.hasStepped {
				w.checkAtRest()
			}
			w.leader.behind = 0
			w.pass(idleStep)
		} else {
			w.now = w.now.Add(busyStep)
		}
	}
	return w.store.Root().Revision() - first
}

// short returns the end of an ID, which differs.
func short(id string) string { return strings.TrimLeft(strings.TrimPrefix(id, "m"), "0") }
