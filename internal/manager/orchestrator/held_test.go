package orchestrator_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// inWorld runs a test with three tasks of the service web, which have run for a while on one node.
func inWorld(t *testing.T, spec func(*api.ServiceSpec), test func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a")
		w.exit["bad"] = api.TaskState_FAILED
		w.service("web", func(s *api.ServiceSpec) {
			s.GetReplicated().Replicas, s.Update = 3, &api.UpdateConfig{Parallelism: 1}
			spec(s)
		})
		w.pass(2 * time.Minute)
		test(w)
	})
}

func plain(*api.ServiceSpec) {}

func (w *world) web() *api.Service { return store.Services.Get(w.store.Root(), "web") }

// deployWeb changes the spec of web as a user does, and lets a minute pass.
func (w *world) deployWeb(changes ...func(*api.ServiceSpec)) {
	w.t.Helper()
	w.change("web", func(s *api.ServiceSpec) {
		for _, change := range changes {
			change(s)
		}
	})
	w.pass(time.Minute)
}

// editStatus changes the status of web's update as ctl does.
func (w *world) editStatus(edit func(*api.UpdateStatus) *api.UpdateStatus) {
	w.t.Helper()
	w.update(func(tx *store.Tx) error {
		s := store.Services.Get(tx, "web").Copy()
		s.UpdateStatus = edit(s.UpdateStatus)
		_, err := rules.Update(tx, s, false)
		return err
	})
}

func pausedByUser(u *api.UpdateStatus) *api.UpdateStatus {
	u.State, u.PausedByUser = api.UpdateStatus_PAUSED, true
	return u
}

// crash ends the running task of a slot.
func (w *world) crash(service string, slot uint64) {
	w.t.Helper()
	tasks := w.tasks(service)
	i := slices.IndexFunc(tasks, func(t *api.Task) bool { return t.Slot == slot && task.Running(t) })
	if i < 0 {
		w.t.Fatalf("slot %d does not run: %s", slot, w.running(service))
	}
	w.update(func(tx *store.Tx) error {
		t := store.Tasks.Get(tx, tasks[i].ID).Copy()
		t.Status.State, t.Status.Err, t.EndedAt = api.TaskState_FAILED, "exit code 1", store.Timestamp(tx.Now())
		_, err := store.Tasks.Update(tx, t)
		return err
	})
}

// wantImages checks the images that the slots of web have now, whether or not they run, and the state of the update.
func (w *world) wantImages(when, want string, state api.UpdateStatus_UpdateState) {
	w.t.Helper()
	tasks := w.tasks("web")
	task.Sort(tasks)
	var images []string
	for slot := range progress.Slots(tasks) {
		if task.Current(slot[0]) {
			images = append(images, slot[0].Spec.GetContainer().Image)
		}
	}
	if got, status := strings.Join(images, " "), w.web().UpdateStatus; got != want || status.GetState() != state {
		w.t.Fatalf("%s, the slots have %q with the status %v; want %q and %v", when, got, status, want, state)
	}
}

func TestPausedUpdateDoesNotSpread(t *testing.T) {
	inWorld(t, plain, func(w *world) {
		w.deployWeb(image("bad"))
		w.crash("web", 2)
		w.deployWeb(replicas(5))
		w.wantImages("after a crash and scaling", "bad app:1 app:1 app:1 app:1", api.UpdateStatus_PAUSED)

		w.node("b", func(*api.Node) {})
		w.node("a", availability(api.NodeSpec_DRAIN))
		w.pass(5 * time.Minute)
		w.want("after a drain", "web", "2@b:app:1 3@b:app:1 4@b:app:1 5@b:app:1")

		w.exit["worse"] = api.TaskState_FAILED
		w.deployWeb(image("worse"))
		w.deployWeb(replicas(6))
		w.wantImages("after a second failed update", "worse app:1 app:1 app:1 app:1 app:1", api.UpdateStatus_PAUSED)

		w.deployWeb(image("app:2"))
		w.wantImages("after a good update", strings.TrimSpace(strings.Repeat("app:2 ", 6)), api.UpdateStatus_COMPLETED)
		if before := w.web().RolledOut; before != nil {
			t.Errorf("the service still has %v", before)
		}
	})
}

func TestNewNodeGetsTheRolledOutSpec(t *testing.T) {
	inWorld(t, func(s *api.ServiceSpec) { s.Mode = &api.ServiceSpec_Global{Global: &api.GlobalService{}} }, func(w *world) {
		w.deployWeb(image("bad"))
		w.node("b", func(*api.Node) {})
		w.pass(time.Minute)
		w.want("on a new node", "web", "0@b:app:1")
	})
}

func TestEarlierSpecKeepsItsPorts(t *testing.T) {
	port := func(n uint32) func(*api.ServiceSpec) {
		return func(s *api.ServiceSpec) {
			s.Endpoint = &api.EndpointSpec{Ports: []*api.PortConfig{{TargetPort: n, PublishMode: api.PortConfig_HOST}}}
		}
	}
	inWorld(t, port(80), func(w *world) {
		w.deployWeb(image("bad"), port(81))
		w.crash("web", 2)
		w.deployWeb(replicas(4))
		for _, one := range w.tasks("web") {
			if task.Running(one) && one.Endpoint.Ports[0].TargetPort != 80 {
				t.Errorf("slot %d runs the earlier spec with %v", one.Slot, one.Endpoint)
			}
		}
		w.want("with other ports", "web", "2@a:app:1 3@a:app:1 4@a:app:1")
	})
}

func TestEveryRestartOfARollbackGetsItsTarget(t *testing.T) {
	inWorld(t, func(s *api.ServiceSpec) {
		s.Rollback = &api.UpdateConfig{Parallelism: 1, Delay: types.DurationProto(time.Hour)}
	}, func(w *world) {
		w.deployWeb(image("app:2"))
		w.rollBackWeb()
		w.editStatus(func(u *api.UpdateStatus) *api.UpdateStatus {
			u.State, u.PausedByUser = api.UpdateStatus_ROLLBACK_PAUSED, true
			return u
		})
		w.crash("web", 3)
		w.deployWeb(replicas(4))
		w.wantImages("in a paused rollback", "app:1 app:2 app:1 app:1", api.UpdateStatus_ROLLBACK_PAUSED)
	})
}

func (w *world) tryRollBack() error {
	_, err := w.store.Update(w.t.Context(), func(tx *store.Tx) error {
		_, err := rules.RollbackService(tx, "web", &store.Services.Get(tx, "web").Meta.Version)
		return err
	})
	w.pass(time.Minute)
	return err
}

func (w *world) rollBackWeb() {
	w.t.Helper()
	if err := w.tryRollBack(); err != nil {
		w.t.Fatal(err)
	}
}

func TestOldTasksRestartBesideAFailedDependency(t *testing.T) {
	startFirst := func(s *api.ServiceSpec) {
		s.Update = &api.UpdateConfig{Parallelism: 1, Order: api.UpdateConfig_START_FIRST}
	}
	failingJob := func(s *api.ServiceSpec) {
		s.Mode = &api.ServiceSpec_ReplicatedJob{ReplicatedJob: &api.ReplicatedJob{TotalCompletions: 1}}
		s.Task.Restart, s.Task.GetContainer().Image = &api.RestartPolicy{Condition: api.RestartPolicy_NONE}, "done"
	}
	for condition, dependency := range map[api.Dependency_Condition]func(*api.ServiceSpec){
		api.Dependency_HEALTHY: startFirst, api.Dependency_COMPLETE: failingJob,
	} {
		t.Run(condition.String(), func(t *testing.T) {
			inWorld(t, plain, func(w *world) {
				w.exit["done"] = api.TaskState_COMPLETE
				w.update(func(tx *store.Tx) error {
					spec := w.web().Spec.Copy()
					spec.Annotations.Name, spec.Update = "db", nil
					replicas(1)(spec)
					dependency(spec)
					_, err := rules.CreateService(tx, spec)
					return err
				})
				w.deployWeb(func(s *api.ServiceSpec) { s.DependsOn = []*api.Dependency{{Service: "db", Condition: condition}} })
				w.change(w.named("db").ID, image("bad"))
				w.deployWeb(image("app:2"))
				w.crash("web", 1)
				w.change("web", replicas(4))
				w.pass(10 * time.Second)
				w.want("10 s after a crash", "web", "1@a:app:1 2@a:app:1 3@a:app:1 4@a:app:1")
			})
		})
	}
}

func (w *world) named(name string) *api.Service {
	w.t.Helper()
	found, err := store.Services.FindAll(w.store.Root(), store.ByName(name))
	if err != nil || len(found) != 1 {
		w.t.Fatalf("service %s: %v, %v", name, found, err)
	}
	return found[0]
}

func TestSameSpecResumesAFailedUpdate(t *testing.T) {
	for _, attempts := range []uint64{0, 1} {
		t.Run(fmt.Sprint("max attempts ", attempts), func(t *testing.T) {
			policy := func(s *api.ServiceSpec) {
				s.Update.Parallelism = 2
				s.Task.Restart = &api.RestartPolicy{Condition: api.RestartPolicy_ANY, MaxAttempts: attempts, Delay: types.DurationProto(time.Second)}
			}
			inWorld(t, policy, func(w *world) {
				w.deployWeb(image("bad"))
				for range 20 { // as a GitOps tool does
					w.change("web", plain)
					w.pass(2 * time.Second)
				}
				w.pass(time.Minute)
				w.wantImages("while the image is broken", "bad bad app:1", api.UpdateStatus_PAUSED)

				w.pass(30 * time.Second)
				delete(w.exit, "bad")
				w.change("web", plain)
				w.pass(3 * time.Second)
				w.want("within the monitor period", "web", "1@a:bad 2@a:bad 3@a:app:1")
				w.pass(time.Minute)
				w.wantImages("once it is mended", "bad bad bad", api.UpdateStatus_COMPLETED)
				if previous := w.web().PreviousSpec.Task.GetContainer().Image; previous != "app:1" {
					t.Errorf("the previous spec has the image %s", previous)
				}
			})
		})
	}
}

// The task has started before the update was resumed, so its failure is easily taken for an old one.
func TestCrashJustAfterResumingPausesAgain(t *testing.T) {
	inWorld(t, func(s *api.ServiceSpec) { s.Update.Monitor = types.DurationProto(20 * time.Second) }, func(w *world) {
		w.change("web", image("app:2"))
		w.pass(2 * time.Second)
		w.crash("web", 1)
		w.pass(8 * time.Second)
		w.change("web", plain)
		w.pass(2 * time.Second)
		w.crash("web", 1)
		w.pass(time.Hour)
		w.wantImages("afterwards", "app:2 app:1 app:1", api.UpdateStatus_PAUSED)
	})
}

func TestResumingKeepsTheRestOfTheDelay(t *testing.T) {
	inWorld(t, func(s *api.ServiceSpec) { s.Update.Delay = types.DurationProto(30 * time.Minute) }, func(w *world) {
		w.deployWeb(image("app:2"))
		w.editStatus(pausedByUser)
		w.deployWeb(plain)
		w.deployWeb(func(s *api.ServiceSpec) { s.Annotations.Labels = map[string]string{"deployed": "again"} })
		w.wantImages("after the same tasks were deployed", "app:2 app:1 app:1", api.UpdateStatus_PAUSED)
		w.editStatus(progress.Resumed)
		w.pass(26 * time.Minute)
		w.wantImages("within the delay", "app:2 app:1 app:1", api.UpdateStatus_UPDATING)
		w.pass(2 * time.Minute)
		w.wantImages("after the delay", "app:2 app:2 app:1", api.UpdateStatus_UPDATING)
	})
}

func TestCrashWithinTheDelayFailsTheUpdate(t *testing.T) {
	inWorld(t, func(s *api.ServiceSpec) { s.Update.Delay = types.DurationProto(15 * time.Second) }, func(w *world) {
		w.change("web", image("app:2"))
		w.pass(9 * time.Second)
		w.crash("web", 1)
		w.pass(time.Minute)
		w.wantImages("after the crash", "app:2 app:1 app:1", api.UpdateStatus_PAUSED)
	})
}

func TestNoPlainRollbackAfterAnAutomaticOne(t *testing.T) {
	inWorld(t, func(s *api.ServiceSpec) { s.Update.FailureAction = api.UpdateConfig_ROLLBACK }, func(w *world) {
		w.deployWeb(image("bad"))
		w.wantImages("after the failure", "app:1 app:1 app:1", api.UpdateStatus_ROLLBACK_COMPLETED)
		for _, state := range []api.UpdateStatus_UpdateState{api.UpdateStatus_ROLLBACK_COMPLETED, api.UpdateStatus_UNKNOWN} {
			if err := w.tryRollBack(); !errkind.Is(err, errkind.Refused) || w.web().PreviousSpec != nil {
				t.Fatalf("a rollback: %v; the previous spec is %v", err, w.web().PreviousSpec)
			}
			w.wantImages("after a refused rollback", "app:1 app:1 app:1", state)
			w.update(func(tx *store.Tx) error { // the same spec clears the status, and does not end the refusal
				s := store.Services.Get(tx, "web")
				_, err := rules.UpdateAsDocker(tx, s.ID, &s.Meta.Version, &s.Spec)
				return err
			})
		}
		w.deployWeb(image("app:2"))
		w.rollBackWeb()
		w.wantImages("after the next update was rolled back", "app:1 app:1 app:1", api.UpdateStatus_ROLLBACK_COMPLETED)
	})
}

// withSecret gives web a new secret, in place of any other.
func (w *world) withSecret(name string) (id string, use func(*api.ServiceSpec)) {
	w.t.Helper()
	w.update(func(tx *store.Tx) error {
		secret, err := rules.CreateSecret(tx, &api.SecretSpec{Annotations: api.Annotations{Name: name}, Data: []byte("1")})
		id = secret.GetID()
		return err
	})
	return id, func(s *api.ServiceSpec) {
		file := &api.SecretReference_File{File: &api.FileTarget{Name: "key"}}
		s.Task.GetContainer().Secrets = []*api.SecretReference{{SecretID: id, SecretName: name, Target: file}}
	}
}

func (w *world) removeSecret(id string) error {
	_, err := w.store.Update(w.t.Context(), func(tx *store.Tx) error {
		_, err := rules.RemoveSecret(tx, id)
		return err
	})
	return err
}

func TestSecretsOfTheEarlierSpec(t *testing.T) {
	inWorld(t, plain, func(w *world) {
		old, useOld := w.withSecret("old")
		next, useNext := w.withSecret("next")
		w.deployWeb(useOld)
		w.deployWeb(useNext, image("app:2"), func(s *api.ServiceSpec) { s.Update.Delay = types.DurationProto(time.Hour) })
		w.editStatus(pausedByUser)
		if err := w.removeSecret(old); !errkind.Is(err, errkind.Refused) {
			t.Errorf("removing the secret while the update is paused: %v", err)
		}
		w.update(func(tx *store.Tx) error {
			_, err := rules.RotateSecret(tx, next, []byte("2"))
			return err
		})
		w.pass(time.Minute)
		w.wantImages("after a rotation", "app:2 app:1 app:1", api.UpdateStatus_PAUSED)

		// As in Swarm, it can be removed while the update runs. Tasks can then only start with the new spec.
		w.editStatus(progress.Resumed)
		w.pass(time.Minute)
		if err := w.removeSecret(old); err != nil {
			t.Fatal(err)
		}
		w.editStatus(pausedByUser)
		w.crash("web", 3)
		w.pass(time.Minute)
		w.want("without the secret", "web", "1@a:app:2 2@a:app:1 3@a:app:2")
	})
}
