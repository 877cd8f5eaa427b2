package volumes

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// scene is a store with the nodes a and b, which have the driver, and the volume "data". Tasks get the IDs t1, t2, ….
type scene struct {
	nodes  map[string]*api.Node
	volume *api.Volume
	tasks  []*api.Task
}

type change func(*scene)

var now = time.Unix(1e9, 0)

func newStore(t *testing.T, changes ...change) *store.MemoryStore {
	t.Helper()
	s := &scene{nodes: map[string]*api.Node{}, volume: &api.Volume{
		ID: "v", VolumeInfo: &api.VolumeInfo{VolumeID: "disk"},
		Spec: api.VolumeSpec{Annotations: api.Annotations{Name: "data"}, Driver: &api.Driver{Name: "csi"}, AccessMode: &api.VolumeAccessMode{}},
	}}
	for _, id := range []string{"a", "b"} {
		description := &api.NodeDescription{Hostname: id, CSIInfo: []*api.NodeCSIInfo{{PluginName: "csi", NodeID: "csi-" + id}}}
		s.nodes[id] = &api.Node{ID: id, Description: description, Status: api.NodeStatus{State: api.NodeStatus_READY}}
	}
	for _, change := range changes {
		change(s)
	}
	memory := storetest.NewLoop(t, store.Options{Clock: func() time.Time { return now }}).Store
	_, err := memory.Update(t.Context(), func(tx *store.Tx) error {
		var errs []error
		collect := func(_ any, err error) { errs = append(errs, err) }
		for _, n := range s.nodes {
			collect(store.Nodes.Create(tx, n))
		}
		for _, one := range s.tasks {
			collect(store.Tasks.Create(tx, one))
		}
		if s.volume != nil {
			collect(store.Volumes.Create(tx, s.volume))
		}
		return errors.Join(errs...)
	})
	if err != nil {
		t.Fatal(err)
	}
	return memory
}

// on gives the volume a status on a node.
func on(node string, state api.VolumePublishStatus_State) change {
	return func(s *scene) {
		status := &api.VolumePublishStatus{NodeID: node, State: state, CSINodeID: "csi-" + node, Revision: 1}
		s.volume.PublishStatus = append(s.volume.PublishStatus, status)
	}
}

// user adds a task that runs on a node with the volume.
func user(slot uint64, node string, traits ...func(*api.Task)) change {
	return func(s *scene) {
		t := &api.Task{
			ID: fmt.Sprint("t", len(s.tasks)+1), ServiceID: "s", Slot: slot, NodeID: node, Volumes: []*api.VolumeAttachment{{ID: "v"}},
			DesiredState: api.TaskState_RUNNING, Status: api.TaskStatus{State: api.TaskState_RUNNING},
		}
		for _, trait := range traits {
			trait(t)
		}
		s.tasks = append(s.tasks, t)
	}
}

func waits(t *api.Task) {
	t.Status.State, t.VolumeWait = api.TaskState_ASSIGNED, api.VolumeWait_VOLUME_WAIT_ATTACHMENT
}

func stopping(t *api.Task) { t.DesiredState = api.TaskState_SHUTDOWN }

func ended(ago time.Duration) func(*api.Task) {
	return func(t *api.Task) { t.Status.State, t.EndedAt = api.TaskState_FAILED, store.Timestamp(now.Add(-ago)) }
}

func aIsDown(s *scene)     { s.nodes["a"].Status.State = api.NodeStatus_DOWN }
func aIsRemoved(s *scene)  { delete(s.nodes, "a") }
func isDeleted(s *scene)   { s.volume.PendingDelete = true }
func isUncreated(s *scene) { s.volume.VolumeInfo = nil }

func multiNode(s *scene) {
	s.volume.Spec.AccessMode = &api.VolumeAccessMode{Scope: api.VolumeAccessMode_MULTI_NODE, Sharing: api.VolumeAccessMode_ALL}
}

func statuses(v *api.Volume) string {
	names := map[api.VolumePublishStatus_State]string{
		attaching: "attaching", attached: "attached", unmounting: "unmounting", detaching: "detaching",
	}
	var all []string
	for _, status := range v.GetPublishStatus() {
		all = append(all, status.NodeID+" "+names[status.State])
	}
	return strings.Join(all, ", ")
}

func TestStepMovesTheVolume(t *testing.T) {
	for _, c := range []struct {
		name  string
		scene []change
		want  string
		next  time.Duration
	}{
		{"a task waits", []change{user(1, "a", waits)}, "a attaching", 0},
		{"before the volume is created", []change{user(1, "a", waits), isUncreated}, "", 0},
		{"on a node that is down", []change{user(1, "a", waits), aIsDown}, "", 0},
		{"it is gone again", []change{on("a", attaching)}, "a detaching", 0},
		{"it runs", []change{on("a", attached), user(1, "a")}, "a attached", 0},
		{"it has just ended", []change{on("a", attached), user(1, "a", ended(0))}, "a attached", linger},
		{"a while ago", []change{on("a", attached), user(1, "a", ended(linger))}, "a unmounting", 0},
		{"another node waits", []change{on("a", attached), user(1, "a", ended(0)), user(1, "b", waits)}, "a unmounting", 0},
		{"the driver has not detached", []change{on("a", detaching), user(1, "b", waits)}, "a detaching", 0},
		{"a silent node may still write", []change{on("a", attached), user(1, "a", stopping), user(1, "b", waits), aIsDown}, "a attached", 0},
		{"a removed node does not", []change{on("a", attached), user(1, "a"), aIsRemoved}, "a detaching", 0},
		{"several nodes may have it", []change{multiNode, on("a", attached), user(1, "a"), user(2, "b", waits)}, "a attached, b attaching", 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			tx := newStore(t, c.scene...).Root()
			r := step(tx, "v", now, sightings{})
			if got := statuses(cmp.Or(r.volume, store.Volumes.Get(tx, "v"))); got != c.want || max(0, r.next.Sub(now)) != c.next {
				t.Errorf("got %q until %v, want %q for %v", got, r.next, c.want, c.next)
			}
		})
	}
}
