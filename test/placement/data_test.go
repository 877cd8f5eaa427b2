package placement

import (
	"context"
	"slices"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/orchestration/localdata"
	"holdfast/internal/orchestration/task"
	"holdfast/manager/controllers"
	"holdfast/manager/rules"
	"holdfast/manager/state/store"
)

// Each local volume has content: a slot has data on every node where it has run for a while. These checks follow that content without the
// homes that the reconciler stores.

// writeTime is how long a task runs before its data counts. It is longer than the time after which a node becomes the home.
const writeTime = 2 * time.Minute

func TestLocalData(t *testing.T) { explore(t, runLocalData) }

// runLocalData is run with only the service that has a local volume. In the other runs, it seldom lives long enough to leave data behind.
func runLocalData(t testing.TB, pick func(n int) int) (failed string) {
	withVolume := func(*world) []*api.ServiceSpec {
		return slices.DeleteFunc(delicateServices(), func(s *api.ServiceSpec) bool { return !task.HasLocalVolume(&s.Task) })
	}
	return runWith(t, steps, pick, withVolume, (*world).happen)
}

// serving returns the tasks that do the work of slots with local data.
func (w *world) serving() (all []*api.Task) {
	tx := w.store.Root()
	for _, s := range w.services() {
		for _, t := range localdata.Newest(find(tx, store.ByServiceID(s.ID))) {
			if localdata.HasHomes(&s.Spec) && task.Wanted(t) && task.Up(t, store.Nodes.Get(tx, t.NodeID)) {
				all = append(all, t)
			}
		}
	}
	return all
}

// checkData checks that a task which does not see all data of its slot is reported, and that no older task has taken the slot back from
// newer data. It must be called when the controllers are at rest.
func (w *world) checkData() {
	const mostRecords = 4
	for _, t := range w.serving() {
		s, slot := store.Services.Get(w.store.Root(), t.ServiceID), place(t)
		left := slices.DeleteFunc(slices.Clone(s.LeftData), func(d *api.LeftData) bool { return d.Slot != t.Slot })
		for _, node := range w.past.data[slot] {
			isReported := slices.ContainsFunc(left, func(d *api.LeftData) bool { return d.NodeID == node })
			if node != t.NodeID && !isReported && len(w.past.data[slot]) < mostRecords && len(left) < mostRecords {
				w.fail("data: a task that does not see its slot's data is reported: it is on %s, and not with %s", node, describe(t))
			}
		}
		if writer := w.past.writers[slot]; writer.GetMeta().CreatedVersion.Index > t.Meta.CreatedVersion.Index {
			w.fail("data: newer data wins: %s\nhas taken the slot back from %s", describe(t), describe(writer))
		}
	}
}

// write notes the data of the tasks that have run for long enough.
func (w *world) write() {
	for _, t := range w.serving() {
		if slot := place(t); w.now.Sub(store.Time(t.RunningAt)) > writeTime {
			w.past.writers[slot] = t
			if !slices.Contains(w.past.data[slot], t.NodeID) {
				w.past.data[slot] = append(w.past.data[slot], t.NodeID)
			}
		}
	}
}

// chooseHome lets a user decide about the data that a service has left.
func (w *world) chooseHome(s *api.Service) {
	d := s.LeftData[w.pick(len(s.LeftData))]
	r := &holdfast.ChooseHomeRequest{ServiceID: s.ID, Slot: d.Slot}
	if r.GoBack = w.pick(2) == 1; r.GoBack {
		r.Node = d.NodeID
	}
	_, err := (&controllers.Server{Store: w.store}).ChooseHome(context.Background(), r)
	w.tracef("a user decides %v: %v", r, err)
	if err != nil && !errkind.Is(err, errkind.Refused) {
		w.fail("a decision is stored or refused: %v", err)
	}
	if err == nil {
		slot := place(&api.Task{ServiceID: s.ID, Slot: d.Slot})
		delete(w.past.data, slot)
		delete(w.past.writers, slot)
		w.past.chosen[slot] = true
	}
	w.byUser = true
	w.check()
	w.byUser = false
}

// restoreElsewhere restores the present state at an address that the home of a slot learns only much later. The slot must wait for it.
func (w *world) restoreElsewhere() {
	w.work(2 * writeTime)
	serving := w.serving()
	if len(serving) == 0 {
		return
	}
	t := serving[0]
	late := w.restoreWithout(t.NodeID)
	w.work(2 * writeTime)
	for _, other := range w.serving() {
		if place(other) == place(t) && other.NodeID != t.NodeID {
			w.fail("data: a slot waits for its home after a restore: %s\nhas replaced %s", describe(other), describe(t))
		}
	}
	for _, e := range late {
		e.connect()
	}
	w.work(writeTime)
}

// restoreWithout restores the present state. The engines connect again, except for that of one node. It is returned if it was connected.
func (w *world) restoreWithout(nodeID string) (late []*engine) {
	w.update("the cluster is restored, and "+nodeID+" does not find it", func(tx *store.Tx) error {
		nodes, err := rules.NodesAfterRestore(tx)
		for _, n := range nodes {
			if err == nil {
				_, err = store.Nodes.Update(tx, n)
			}
		}
		return err
	})
	w.elect()
	for _, e := range w.engines {
		switch {
		case e.connected && e.id == nodeID:
			e.connected, late = false, append(late, e)
		case e.connected:
			e.connect()
		}
	}
	return late
}

// loseHome lets the node of a slot with data fall silent for long, and then return.
func (w *world) loseHome() {
	serving := w.serving()
	if len(serving) == 0 {
		return
	}
	i := slices.IndexFunc(w.engines, func(e *engine) bool { return e.id == serving[0].NodeID })
	if i < 0 {
		return
	}
	w.work(2 * writeTime)
	w.tracef("%s is cut off for long", w.engines[i].id)
	w.engines[i].connected = false
	w.work(2 * writeTime)
	w.restartAtNewHome(serving[0])
	w.engines[i].connect()
	w.work(writeTime)
}

// restartAtNewHome restores the cluster, and then lets the task crash that has replaced a lost one. Its slot must not wait for the lost
// node, because it has newer data.
func (w *world) restartAtNewHome(lost *api.Task) {
	replaces := func(t *api.Task) bool { return place(t) == place(lost) && t.NodeID != lost.NodeID }
	serving := w.serving()
	i := slices.IndexFunc(serving, replaces)
	if i < 0 || !w.shouldServe(store.Services.Get(w.store.Root(), lost.ServiceID), serving[i]) {
		return
	}
	w.restoreWithout(lost.NodeID)
	for _, e := range w.engines {
		if c := e.containers[serving[i].ID]; c != nil {
			c.state = api.TaskState_FAILED
			e.tell(c.task.ID)
		}
	}
	if w.work(writeTime); !slices.ContainsFunc(w.serving(), replaces) {
		w.fail("data: a slot restarts at its new home after a restore: %s", describe(serving[i]))
	}
}
