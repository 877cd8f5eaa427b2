package dispatcher_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/internal/model/clustervolume"
	"holdfast/manager/state/store"
)

// withVolume gives a fixture the volume v, which is attached to the node n.
func (f *fixture) withVolume(change func(*api.Volume)) {
	f.update(func(tx *store.Tx) error {
		v := &api.Volume{
			ID: "v", VolumeInfo: &api.VolumeInfo{VolumeID: "disk"}, Spec: api.VolumeSpec{AccessMode: &api.VolumeAccessMode{}},
			PublishStatus: []*api.VolumePublishStatus{{NodeID: "n", State: api.VolumePublishStatus_PUBLISHED, Revision: 1}},
		}
		change(v)
		_, err := store.Volumes.Create(tx, v)
		return err
	})
}

// assignWithVolume adds a task with the volume v to the node n.
func (f *fixture) assignWithVolume(id string, desired api.TaskState) {
	f.update(func(tx *store.Tx) error {
		container := &api.ContainerSpec{Image: "app", Mounts: []*api.Mount{{Type: api.Mount_CLUSTER, Source: "v", Target: "/v"}}}
		_, err := store.Tasks.Create(tx, &api.Task{
			ID: id, NodeID: "n", ServiceAnnotations: api.Annotations{Name: "db"}, Volumes: []*api.VolumeAttachment{{ID: "v"}},
			Spec:         api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: container}},
			DesiredState: desired, Status: api.TaskStatus{State: api.TaskState_ASSIGNED},
		})
		return err
	})
}

// pluginEngine is an engine whose plugin loses the mount when it restarts, and takes a second to mount.
type pluginEngine struct {
	mu                     sync.Mutex
	restartedAt, mountedAt time.Time // the latter is zero while there is no mount
	started                map[string]bool
}

func (e *pluginEngine) follow(t *testing.T, w *worker, stream api.Dispatcher_AssignmentsClient) {
	const race = 4*time.Second + 100*time.Millisecond // the help of ctl volume describes it
	for m, err := stream.Recv(); err == nil; m, err = stream.Recv() {
		e.mu.Lock()
		for _, c := range m.Changes {
			switch {
			case c.Assignment.GetVolume() == nil:
			case c.Action == api.AssignmentChange_REMOVE:
				e.mountedAt = time.Time{}
				w.reportUnpublished()
			case e.mountedAt.IsZero():
				e.mountedAt = time.Now().Add(time.Second)
			}
			one := c.Assignment.GetTask()
			if one.GetDesiredState() == api.TaskState_READY {
				w.report(one.ID, api.TaskState_READY)
			}
			if one.GetDesiredState() != api.TaskState_RUNNING || e.started[one.ID] {
				continue
			}
			e.started[one.ID] = true
			if isEmpty := e.mountedAt.IsZero() || time.Now().Before(e.mountedAt); isEmpty && time.Since(e.restartedAt) > race {
				t.Errorf("task %s starts on an empty directory, %v after the restart of the plugin", one.ID, time.Since(e.restartedAt))
			}
		}
		e.mu.Unlock()
	}
}

// Tasks are assigned and released while the plugin restarts and the engine reconnects.
func TestTasksStartOnAMountedVolume(t *testing.T) {
	for seed := range uint64(30) {
		synctest.Test(t, func(t *testing.T) {
			f, pick := newFixture(t), rand.New(rand.NewPCG(seed, 0)).IntN //nolint:gosec // the same numbers each time
			w, e := f.join("n"), &pluginEngine{started: map[string]bool{}}
			w.begin()
			go w.beat()
			f.withVolume(func(*api.Volume) {})
			connect := func() context.CancelFunc {
				ctx, cancel := context.WithCancel(w.ctx)
				stream, err := w.client.Assignments(ctx, &api.AssignmentsRequest{SessionID: w.session.SessionID})
				if err != nil {
					t.Fatal(err)
				}
				go e.follow(t, w, stream)
				return cancel
			}
			disconnect := connect()
			defer func() { disconnect() }()
			const tasks = 6
			for i := range tasks {
				trouble := func() {
					switch pick(4) {
					case 0, 1:
						e.mu.Lock()
						e.restartedAt, e.mountedAt = time.Now(), time.Time{}
						e.mu.Unlock()
					case 2:
						disconnect()
						synctest.Wait()
						disconnect = connect()
					}
					time.Sleep(time.Duration(pick(8000)) * time.Millisecond)
				}
				id := fmt.Sprint("t", i)
				trouble()
				f.assignWithVolume(id, []api.TaskState{api.TaskState_READY, api.TaskState_RUNNING}[pick(2)])
				time.Sleep(time.Duration(pick(4000)) * time.Millisecond)
				trouble()
				f.change(id, func(t *api.Task) { t.DesiredState = api.TaskState_RUNNING })
			}
			time.Sleep(3 * time.Second)
			e.mu.Lock()
			defer e.mu.Unlock()
			if len(e.started) != tasks {
				t.Errorf("seed %d: only these tasks have started: %v", seed, e.started)
			}
		})
	}
}

// The engine must have no record of an earlier mount when it gets a task, so that a mount that fails keeps the task from starting.
func TestEngineForgetsTheVolumeBeforeARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		w := f.join("n")
		w.begin()
		go w.beat()
		f.withVolume(func(*api.Volume) {})
		s := w.assignments()
		w.apply(s)
		f.assignWithVolume("t", api.TaskState_RUNNING)
		w.apply(s)
		w.want("at first", map[string]string{"volume v": "REMOVE"})
		time.Sleep(time.Minute) // the plugin is disabled
		w.reportUnpublished()
		w.apply(s)
		w.want("after the report", map[string]string{"volume v": "UPDATE"})
		w.apply(s)
		w.want("a little later", map[string]string{"volume v": "UPDATE", "task t": "RUNNING"})

		f.assignWithVolume("second", api.TaskState_RUNNING)
		for w.has["task second"] == "" {
			if w.apply(s); w.has["volume v"] != "UPDATE" {
				t.Fatal("the volume is removed while a task uses it")
			}
		}
	})
}

func (w *worker) reportUnpublished() {
	_, err := w.client.UpdateVolumeStatus(w.ctx, &api.UpdateVolumeStatusRequest{
		SessionID: w.session.SessionID, Updates: []*api.UpdateVolumeStatusRequest_VolumeStatusUpdate{{ID: "v", Unpublished: true}},
	})
	if err != nil {
		w.f.t.Error(err)
	}
}

func TestTaskFromABackupWaitsForTheOtherNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		w := f.join("n")
		w.begin()
		go w.beat()
		f.withVolume(func(v *api.Volume) {
			v.PublishStatus = append(v.PublishStatus, &api.VolumePublishStatus{NodeID: "other", Revision: clustervolume.Restored})
		})
		f.assignWithVolume("t", api.TaskState_RUNNING)
		s := w.assignments()
		w.apply(s)
		w.report("t", api.TaskState_READY)
		time.Sleep(time.Minute)
		heardAt := time.Now()
		f.update(func(tx *store.Tx) error {
			v := store.Volumes.Get(tx, "v").Copy()
			v.PublishStatus = v.PublishStatus[:1]
			_, err := store.Volumes.Update(tx, v)
			return err
		})
		for w.has["task t"] != "RUNNING" {
			w.apply(s)
		}
		if time.Since(heardAt) < time.Second {
			t.Error("the task was allowed to start while another node may have had its volume")
		}
	})
}

func TestRotatedSecretOfAVolumeIsSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		w := f.join("n")
		w.begin()
		go w.beat()
		create := func(tx *store.Tx, id string) error {
			spec := api.SecretSpec{Annotations: api.Annotations{Name: "key"}, Data: []byte(id)}
			_, err := store.Secrets.Create(tx, &api.Secret{ID: id, Spec: spec})
			return err
		}
		f.update(func(tx *store.Tx) error { return create(tx, "old") })
		f.withVolume(func(v *api.Volume) { v.Spec.Secrets = []*api.VolumeSecret{{Key: "password", Secret: "key"}} })
		s := w.assignments()
		w.apply(s)
		delete(w.has, "volume v")
		f.update(func(tx *store.Tx) error {
			if _, err := store.Secrets.Delete(tx, "old"); err != nil {
				return err
			}
			return create(tx, "new")
		})
		w.apply(s)
		w.want("after the rotation", map[string]string{"volume v": "UPDATE", "secret new": "new"})
	})
}
