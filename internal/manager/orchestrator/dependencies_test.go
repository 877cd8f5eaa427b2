package orchestrator_test

import (
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/orchestrator"
	"holdfast/manager/state/store"
)

// needs makes a service depend on another one.
func needs(name string, condition api.Dependency_Condition) func(*api.ServiceSpec) {
	return func(s *api.ServiceSpec) {
		s.DependsOn = append(s.DependsOn, &api.Dependency{Service: name, Condition: condition})
	}
}

func once(s *api.ServiceSpec) {
	s.Task.Restart = &api.RestartPolicy{Condition: api.RestartPolicy_ON_FAILURE}
}

// why returns the reason that the task of a service gives which is to run, or "".
func (w *world) why(service string) string {
	w.t.Helper()
	w.settle()
	for _, t := range w.tasks(service) {
		if t.DesiredState <= api.TaskState_RUNNING && t.Status.State != api.TaskState_RUNNING {
			return t.Status.Err
		}
	}
	return ""
}

// A service starts when another one is as it needs it. What the containers of that one do, and what keeps the service waiting:
func TestDependencyConditions(t *testing.T) {
	const running, healthy, complete = api.Dependency_RUNNING, api.Dependency_HEALTHY, api.Dependency_COMPLETE
	for name, c := range map[string]struct {
		condition api.Dependency_Condition
		db        func(*api.ServiceSpec)
		does      api.TaskState
		why       string
	}{
		"it is not healthy yet, and must only run": {running, func(*api.ServiceSpec) {}, api.TaskState_STARTING, ""},
		"it is not healthy yet": {
			healthy, func(*api.ServiceSpec) {}, api.TaskState_STARTING,
			"waiting until the service DB is healthy",
		},
		"it is healthy":                        {healthy, func(*api.ServiceSpec) {}, api.TaskState_RUNNING, ""},
		"it still works":                       {complete, once, api.TaskState_RUNNING, "waiting until the service DB is complete"},
		"it has done its work":                 {complete, once, api.TaskState_COMPLETE, ""},
		"it has done its work, and had to run": {running, once, api.TaskState_COMPLETE, ""},
		"it has failed": {
			complete, func(s *api.ServiceSpec) { s.Task.Restart = &api.RestartPolicy{} },
			api.TaskState_FAILED, "waiting until the service DB is complete",
		},
		"one of its nodes has no room": {healthy, func(s *api.ServiceSpec) { replicas(2)(s); reserve(3)(s) }, api.TaskState_RUNNING, ""},
		"not all of its tasks are complete": {
			complete, func(s *api.ServiceSpec) { once(s); replicas(2)(s); reserve(5)(s) },
			api.TaskState_COMPLETE, "waiting until the service DB is complete",
		},
		"it is scaled to nothing": {healthy, replicas(0), api.TaskState_RUNNING, ""},
		"no node can have it":     {running, reserve(5), api.TaskState_RUNNING, "waiting until the service DB is running"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, "a")
				w.exit["db"] = c.does
				w.service("db", func(s *api.ServiceSpec) { image("db")(s); c.db(s) })
				w.service("web", needs("DB", c.condition)) // names are compared without case
				if why := w.why("web"); why != c.why || (w.running("web") == "") != (why != "") {
					t.Errorf("web waits because of %q, want %q; running: %q", why, c.why, w.running("web"))
				}
			})
		})
	}
}

func reserve(cpus int64) func(*api.ServiceSpec) {
	return func(s *api.ServiceSpec) {
		s.Task.Resources = &api.ResourceRequirements{Reservations: &api.Resources{NanoCPUs: cpus * 1e9}}
	}
}

// A service waits for others, and says for which one, whatever happens to them.
func TestDependencyLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a", "b")
		waits := func(when, want string) {
			t.Helper()
			if got := w.why("web"); got != want {
				t.Errorf("%s: %q, want %q", when, got, want)
			}
		}
		w.service("web", func(s *api.ServiceSpec) {
			needs("migrate", api.Dependency_COMPLETE)(s)
			needs("db", api.Dependency_HEALTHY)(s)
			s.DependsOn = append(s.DependsOn, &api.Dependency{Service: "cache", Optional: true})
		})
		waits("at first", "waiting until the service migrate is complete: there is no service migrate")
		w.job("migrate", func(s *api.ServiceSpec) {
			needs("db", api.Dependency_HEALTHY)(s)
			s.Mode = &api.ServiceSpec_ReplicatedJob{ReplicatedJob: &api.ReplicatedJob{TotalCompletions: 1, MaxConcurrent: 1}}
		})
		waits("with a job", "waiting until the service migrate is complete")
		w.exit["db"] = api.TaskState_STARTING
		w.service("db", image("db"))
		waits("with a database that is starting", "waiting until the service migrate is complete")
		for _, service := range []string{"web", "migrate"} {
			if task := w.tasks(service)[0]; task.Status.State != api.TaskState_READY {
				t.Errorf("the task of %s is not prepared, but %v", service, task.Status)
			}
		}
		delete(w.exit, "db")
		waits("with a healthy database", "waiting until the service migrate is complete")
		w.exit["batch"] = api.TaskState_COMPLETE
		w.want("after the job", "web", "1@a:app:1")
		w.update(func(tx *store.Tx) error { _, err := store.Services.Delete(tx, "db"); return err })
		w.want("a task that runs stays without its dependency", "web", "1@a:app:1")
	})
}

// What waits for a job takes no room from it.
func TestDependencyHasRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a")
		w.exit["batch"], w.exit["db"] = api.TaskState_COMPLETE, api.TaskState_STARTING
		w.service("db", image("db"))
		w.service("web", func(s *api.ServiceSpec) {
			reserve(3)(s)
			needs("db", api.Dependency_HEALTHY)(s)
			needs("job", api.Dependency_COMPLETE)(s)
		})
		w.settle()
		w.job("job", func(s *api.ServiceSpec) {
			reserve(3)(s)
			s.Mode = &api.ServiceSpec_ReplicatedJob{ReplicatedJob: &api.ReplicatedJob{TotalCompletions: 1, MaxConcurrent: 1}}
		})
		w.settle()
		delete(w.exit, "db")
		w.want("after the job", "web", "1@a:app:1")
	})
}

// When everything is started again, a service waits for its database for a minute, and then does what it can without it.
func TestDependencyAfterPowerCut(t *testing.T) {
	for name, c := range map[string]struct {
		back time.Duration // when the database is healthy again
		want time.Duration // when the service runs again
	}{
		"the database comes back": {30 * time.Second, 30 * time.Second},
		"it does not":             {time.Hour, time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, "a")
				w.service("db", image("db"))
				w.service("web", needs("db", api.Dependency_HEALTHY))
				w.want("at first", "web", "1@a:app:1")
				w.exit["db"] = api.TaskState_STARTING
				w.update(func(tx *store.Tx) error {
					for _, service := range []string{"db", "web"} {
						task := w.tasks(service)[0].Copy()
						task.Status.State = api.TaskState_ORPHANED
						if _, err := store.Tasks.Update(tx, task); err != nil {
							return err
						}
					}
					return nil
				})
				if why := w.why("web"); why != "waiting until the service db is healthy" {
					t.Errorf("web waits because of %q", why)
				}
				began := time.Now()
				for w.running("web") == "" && time.Since(began) < 2*time.Minute {
					if time.Since(began) >= c.back {
						delete(w.exit, "db")
					}
					w.pass(time.Second)
				}
				if took := time.Since(began).Round(10 * time.Second); took != c.want {
					t.Errorf("web runs after %v, want %v", took, c.want)
				}
			})
		})
	}
}

// An update keeps the running tasks until the new ones would not have to wait.
func TestDependencyDuringUpdate(t *testing.T) {
	for name, order := range map[string]api.UpdateConfig_UpdateOrder{"stop-first": api.UpdateConfig_STOP_FIRST, "start-first": api.UpdateConfig_START_FIRST} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, "a")
				w.exit["batch"] = api.TaskState_COMPLETE
				w.job("migrate", func(s *api.ServiceSpec) {
					s.Mode = &api.ServiceSpec_ReplicatedJob{ReplicatedJob: &api.ReplicatedJob{TotalCompletions: 1, MaxConcurrent: 1}}
				})
				w.service("web", func(s *api.ServiceSpec) {
					replicas(2)(s)
					needs("migrate", api.Dependency_COMPLETE)(s)
					s.Update = &api.UpdateConfig{Parallelism: 1, Order: order}
				})
				w.want("at first", "web", "1@a:app:1 2@a:app:1")
				delete(w.exit, "batch")
				w.change("migrate", func(s *api.ServiceSpec) { s.Task.ForceUpdate++ })
				w.change("web", image("app:2"))
				w.pass(time.Hour)
				status := func() *api.UpdateStatus { return store.Services.Get(w.store.Root(), "web").UpdateStatus }
				if got, say := w.running("web"), status().GetMessage(); got != "1@a:app:1 2@a:app:1" ||
					say != "update held up: waiting until the service migrate is complete" {
					t.Errorf("while the job runs: %s, %s", got, say)
				}
				w.exit["batch"] = api.TaskState_COMPLETE
				for range 2 * 60 {
					w.pass(time.Second)
				}
				if got := w.running("web"); got != "1@a:app:2 2@a:app:2" || status().GetState() != api.UpdateStatus_COMPLETED {
					t.Errorf("after the job: %s, %v", got, status())
				}
			})
		})
	}
}

// A plan is made again if a dependency has failed since.
func TestDependencyFailsMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newStore(t, "a")
		w.service("db", replicas(1))
		w.update(func(tx *store.Tx) error {
			_, err := store.Tasks.Create(tx, &api.Task{
				ID: "db.1", ServiceID: "db", Slot: 1, NodeID: "a", DesiredState: api.TaskState_RUNNING, Status: api.TaskStatus{State: api.TaskState_RUNNING},
				Spec: store.Services.Get(tx, "db").Spec.Task,
			})
			return err
		})
		w.service("web", needs("db", api.Dependency_HEALTHY))
		s := &interrupted{w.store, func() {
			w.update(func(tx *store.Tx) error {
				task := store.Tasks.Get(tx, "db.1").Copy()
				task.Status.State = api.TaskState_FAILED
				_, err := store.Tasks.Update(tx, task)
				return err
			})
		}}
		c := &orchestrator.Services{Store: s, ClusterID: "c", Clock: time.Now}
		for _, want := range []int{0, 1} {
			if _, err := c.Run(t.Context(), leader.Changes{All: true}); err != nil {
				t.Fatal(err)
			}
			tasks := w.tasks("web")
			if len(tasks) != want || want > 0 && tasks[0].DesiredState != api.TaskState_READY {
				t.Errorf("there are %d tasks, which may run: %v; want %d that wait", len(tasks), len(tasks) > 0 && tasks[0].DesiredState == api.TaskState_RUNNING, want)
			}
		}
	})
}
