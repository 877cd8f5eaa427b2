package placement

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/orchestrator"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// Each local volume has content: a slot has data on the node where a container of it has started. These checks follow that content without
// the homes and the records that the managers store.

func TestLocalData(t *testing.T) { explore(t, runLocalData) }

// runLocalData is run with only the services that have local volumes. In the other runs, little happens to those.
func runLocalData(t testing.TB, pick func(n int) int) (failed string) {
	withVolume := func(*world) []*api.ServiceSpec {
		return slices.DeleteFunc(delicateServices(), func(s *api.ServiceSpec) bool { return !task.HasLocalVolume(&s.Task) })
	}
	return runWith(t, steps, pick, withVolume, (*world).happen)
}

// owner names the slot that some data belongs to. Local volumes outlive a service, but the files of a sticky one are forgotten with it.
func owner(t *api.Task) string {
	if task.HasLocalVolume(&t.Spec) {
		return fmt.Sprint(t.ServiceAnnotations.Name, ".", t.Slot)
	}
	return place(t)
}

// checkData checks the two laws of data for a container that has just started.
func (e *engine) checkData(t *api.Task) {
	tx := e.store.Root()
	s := store.Services.Get(tx, t.ServiceID)
	if e.storage != nil || s == nil || !s.Spec.Sticky && !task.HasLocalVolume(&t.Spec) {
		return
	}

	// An engine that has not heard yet that a task is to stop may start it after a user has given that data up.
	if now := store.Tasks.Get(tx, t.ID); now != nil && wanted(now) {
		if node := e.past.data[owner(t)]; node != "" && node != e.id {
			e.fail("data: no task starts without data that its slot has: it is on %s, and not with %s", node, describe(t))
		}
		e.past.data[owner(t)] = e.id
	}

	for _, c := range e.containers {
		isBeside := c.task.ID != t.ID && c.state == api.TaskState_RUNNING && !c.dead &&
			c.task.ServiceAnnotations.Name == t.ServiceAnnotations.Name
		// The slots of db share their volume, so its user has asked for several writers, but not for those of a removed service.
		isUnasked := t.ServiceAnnotations.Name == broker && c.task.Slot == t.Slot || t.ServiceAnnotations.Name == "db" && c.task.ServiceID != s.ID
		if isBeside && isUnasked {
			e.fail("data: no volume gets a second writer that nobody asked for: %s\nstarts beside %s", describe(t), describe(c.task))
		}
	}
}

// isSentAway reports whether a later task of a slot has another home. Only a user may cause that, as checkData checks. It is no step of an
// update or of a drain.
func isSentAway(tx store.ReadTx, t *api.Task) bool {
	return t.SlotState.GetHome() != "" && slices.ContainsFunc(find(tx, store.BySlot(t.ServiceID, t.Slot)), func(o *api.Task) bool {
		return o.Meta.CreatedVersion.Index > t.Meta.CreatedVersion.Index && o.SlotState.GetHome() != t.SlotState.GetHome()
	})
}

// chooseHome lets a user move a slot of a service: back to an earlier copy, to some node, or to any.
func (w *world) chooseHome(s *api.Service) {
	r := &holdfast.ChooseHomeRequest{ServiceID: s.ID, LeaveData: true}
	switch w.pick(3) {
	case 1:
		r.GoBack = true
	case 2:
		r.Slot, r.Node = 1, w.engines[w.pick(len(w.engines))].id
	}
	w.sendChoice(s, r)
}

func (w *world) sendChoice(s *api.Service, r *holdfast.ChooseHomeRequest) {
	reply, err := (&orchestrator.Server{Store: w.store}).ChooseHome(context.Background(), r)
	w.tracef("a user decides %v: %v, %v", r, reply, err)
	if err != nil && !errkind.Is(err, errkind.Refused) && !errkind.Is(err, errkind.NotFound) {
		w.fail("a decision is carried out or refused: %v", err)
	}

	tx := w.store.Root()
	for _, m := range reply.GetMoves() {
		moved := &api.Task{ServiceID: s.ID, ServiceAnnotations: s.Spec.Annotations, Slot: m.Slot, Spec: s.Spec.Task}
		delete(w.past.data, owner(moved))

		// A shared volume also has the data of slots that only an earlier service with this name had.
		for moved.Slot = 1; moved.Slot <= engines && s.Spec.Annotations.Name == "db"; moved.Slot++ {
			isUnknown := !slices.ContainsFunc(localdata.Homes(s, find(tx, store.ByServiceID(s.ID))), func(h *api.SlotHome) bool {
				return h.Slot == moved.Slot
			})
			if isUnknown && w.past.data[owner(moved)] == m.From {
				delete(w.past.data, owner(moved))
			}
		}
	}
	w.byUser = true
	w.check()
	w.byUser = false
}

// awaitsData reports whether a slot of a service has its data on a node that takes no tasks, or says that it needs a user's decision.
func (w *world) awaitsData(s *api.Service) bool {
	return slices.ContainsFunc(localdata.Newest(find(w.store.Root(), store.ByServiceID(s.ID))), func(t *api.Task) bool {
		node := cmp.Or(w.past.data[owner(t)], t.SlotState.GetHome())
		isInDoubt := task.Unplaced(t) && (strings.Contains(t.Status.Err, "each have a copy") || strings.Contains(t.Status.Err, "holding "))
		return localdata.HasHomes(&s.Spec) && (node != "" && !w.takesTasks(node) || isInDoubt)
	})
}

// acceptLosses lets users go on without the data on nodes that take no tasks.
func (w *world) acceptLosses() {
	for _, s := range w.services() {
		if !localdata.HasHomes(&s.Spec) {
			continue
		}
		w.sendChoice(s, &holdfast.ChooseHomeRequest{ServiceID: s.ID, LeaveData: true})
	}
	w.work(time.Minute)
}

// loseHome lets the node of a slot with data fall silent for long, while another leader takes over, as after a restore.
func (w *world) loseHome() {
	i := slices.IndexFunc(w.engines, func(e *engine) bool {
		return e.connected && slices.Contains(slices.Collect(maps.Values(w.past.data)), e.id)
	})
	if i < 0 {
		return
	}
	w.tracef("%s is cut off for long", w.engines[i].id)
	w.engines[i].connected = false
	w.elect()
	w.work(4 * time.Minute)
	w.engines[i].connect()
	w.work(2 * time.Minute)
}
