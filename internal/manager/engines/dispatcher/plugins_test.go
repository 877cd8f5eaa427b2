package dispatcher_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/manager/state/store"
)

// A driver is asked only for tasks that are about to start. A slow or failing one affects only its own task.
func TestSecretWithDriver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		var requests atomic.Int32
		answer := make(chan struct{})
		f.provide = func(_ context.Context, _ *api.Secret, task *api.Task) ([]byte, error) {
			requests.Add(1)
			switch task.ID {
			case "fails":
				return nil, errors.New("the vault is sealed")
			case "slow":
				<-answer
			}
			return []byte("for " + task.ID), nil
		}
		w := f.join("n")
		w.begin()
		go w.beat()
		for _, id := range []string{"new", "held", "runs", "slow", "fails"} {
			f.secretOf(id, api.SecretSpec{Annotations: api.Annotations{Name: id}, Driver: &api.Driver{Name: "vault"}})
			f.assign(id, "n")
		}
		f.change("held", func(t *api.Task) { t.DesiredState = api.TaskState_READY })
		f.change("runs", func(t *api.Task) { t.Status.State = api.TaskState_RUNNING })
		s := w.assignments()
		w.apply(s)
		w.report("new", api.TaskState_READY)
		for w.has["task new"] != "RUNNING" {
			w.apply(s)
		}
		w.want("at first", map[string]string{
			"task new": "RUNNING", "secret s-new.new": "for new", "task held": "READY", "task runs": "RUNNING",
			"task slow": "READY", "task fails": "READY",
		})
		time.Sleep(5 * time.Second)
		if s := f.task("fails").Status; s.State != api.TaskState_REJECTED || !strings.HasSuffix(s.Err, "vault: the vault is sealed") {
			t.Errorf("the status of the task with the failing driver is %v", &s)
		}
		if got := f.task("slow").Status.Message; got != "waiting for the secret slow from the driver vault" {
			t.Errorf("the task with the slow driver says %q", got)
		}
		w.report("slow", api.TaskState_READY)
		close(answer)
		f.change("new", func(t *api.Task) { t.Status.State = api.TaskState_COMPLETE })
		for w.has["secret s-slow.slow"] != "for slow" || w.has["task slow"] != "RUNNING" || w.has["secret s-new.new"] != "" {
			w.apply(s)
		}
		f.change("slow", func(t *api.Task) { t.Status.State = api.TaskState_RUNNING })
		w.apply(w.assignments())
		if synctest.Wait(); requests.Load() != 5 { // one for each task that starts, and three for the one that fails
			t.Errorf("the driver got %d requests", requests.Load())
		}
	})
}

// A task is sent only once it may use its volume. The volume is given up only after the engine has confirmed both removals.
func TestClusterVolume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		w := f.join("n")
		w.begin()
		go w.beat()
		f.update(func(tx *store.Tx) error {
			_, err := store.Volumes.Create(tx, &api.Volume{
				ID: "v", VolumeInfo: &api.VolumeInfo{VolumeID: "disk"}, Spec: api.VolumeSpec{AccessMode: &api.VolumeAccessMode{}},
				PublishStatus: []*api.VolumePublishStatus{{NodeID: "n", Revision: 1}},
			})
			return err
		})
		set := func(state api.VolumePublishStatus_State) {
			f.update(func(tx *store.Tx) error {
				v := store.Volumes.Get(tx, "v").Copy()
				v.PublishStatus[0].State = state
				_, err := store.Volumes.Update(tx, v)
				return err
			})
		}
		confirm := func(id string, want api.VolumePublishStatus_State) {
			t.Helper()
			_, err := w.client.UpdateVolumeStatus(w.ctx, &api.UpdateVolumeStatusRequest{
				SessionID: w.session.SessionID, Updates: []*api.UpdateVolumeStatusRequest_VolumeStatusUpdate{{ID: id, Unpublished: true}},
			})
			time.Sleep(2 * time.Second)
			if got := store.Volumes.Get(f.store.Root(), "v").PublishStatus[0].State; err != nil || got != want {
				t.Errorf("after the report of %s, the volume is %v, want %v: %v", id, got, want, err)
			}
		}
		f.assign("t", "n")
		f.change("t", func(t *api.Task) {
			t.Spec.GetContainer().Mounts = []*api.Mount{{Type: api.Mount_CLUSTER, Source: "v", Target: "/v"}}
			t.Volumes, t.VolumeWait = []*api.VolumeAttachment{{ID: "v"}}, api.VolumeWait_VOLUME_WAIT_ATTACHMENT
		})
		s := w.assignments()
		w.apply(s)
		w.want("before the volume is attached", map[string]string{})
		set(api.VolumePublishStatus_PUBLISHED)
		w.apply(s)
		w.want("once the volume is attached", map[string]string{"volume v": "UPDATE"})
		f.change("t", func(t *api.Task) { t.VolumeWait = api.VolumeWait_VOLUME_WAIT_NOTHING })
		w.apply(s)
		w.want("while the volume is mounted again", map[string]string{"volume v": "UPDATE"})
		w.apply(s)
		w.want("once the task may use it", map[string]string{"volume v": "UPDATE", "task t": "RUNNING", "secret s-t": "data of t"})

		confirm("v", api.VolumePublishStatus_PUBLISHED)
		set(api.VolumePublishStatus_PENDING_NODE_UNPUBLISH)
		w.apply(s)
		confirm("v/", api.VolumePublishStatus_PENDING_NODE_UNPUBLISH)
		confirm("v", api.VolumePublishStatus_PENDING_NODE_UNPUBLISH)
		if w.apply(s); w.has["volume v"] != "REMOVE" || w.has["volume v/"] != "REMOVE" {
			t.Errorf("the engine has got %v", w.has)
		}
		confirm("v/", api.VolumePublishStatus_PENDING_UNPUBLISH)
	})
}
