package orchestrator_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state/store"
)

// A service of three tasks gets an image that works, or one whose containers fail at once.
func TestRollout(t *testing.T) {
	const old = "1@a:app:1 2@b:app:1 3@c:app:1"
	for _, c := range []struct {
		name, image string
		config      api.UpdateConfig
		running     string
		state       api.UpdateStatus_UpdateState
		message     string
	}{
		{"an image that works", "app:2", api.UpdateConfig{Parallelism: 1}, strings.ReplaceAll(old, "app:1", "app:2"), api.UpdateStatus_COMPLETED, "update completed"},
		{"all at once", "app:2", api.UpdateConfig{}, strings.ReplaceAll(old, "app:1", "app:2"), api.UpdateStatus_COMPLETED, "update completed"},
		{
			"start-first", "app:2",
			api.UpdateConfig{Parallelism: 1, Order: api.UpdateConfig_START_FIRST},
			"1@a:app:2 2@b:app:2 3@c:app:2", api.UpdateStatus_COMPLETED, "update completed",
		},
		{"pause", "bad", api.UpdateConfig{Parallelism: 1}, "2@b:app:1 3@c:app:1", api.UpdateStatus_PAUSED, "update paused due to failure or early termination of task "},
		{
			"pause with start-first", "bad",
			api.UpdateConfig{Parallelism: 2, Order: api.UpdateConfig_START_FIRST},
			old,
			api.UpdateStatus_PAUSED, "update paused due to failure or early termination of task ",
		},
		{
			"one of three may fail", "bad",
			api.UpdateConfig{Parallelism: 1, MaxFailureRatio: 0.5},
			"3@c:app:1",
			api.UpdateStatus_PAUSED, "update paused due to failure or early termination of task ",
		},
		{
			"roll back", "bad",
			api.UpdateConfig{Parallelism: 1, FailureAction: api.UpdateConfig_ROLLBACK},
			old,
			api.UpdateStatus_ROLLBACK_COMPLETED, "update rolled back due to failure or early termination of task ",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, "a", "b", "c")
				w.exit["bad"] = api.TaskState_FAILED
				w.service("web", replicas(3))
				w.want("created", "web", old)
				w.change("web", func(s *api.ServiceSpec) {
					s.Update = &c.config
					image(c.image)(s)
				})
				w.pass(time.Minute)
				for _, p := range []string{"a", "b", "c"} { // where the tasks run does not matter
					c.running = strings.ReplaceAll(c.running, "@"+p, "")
				}
				got := w.running("web")
				for _, p := range []string{"a", "b", "c"} {
					got = strings.ReplaceAll(got, "@"+p, "")
				}
				status := store.Services.Get(w.store.Root(), "web").UpdateStatus
				if got != c.running || status.GetState() != c.state || !strings.HasPrefix(status.GetMessage(), c.message) {
					t.Errorf("%s, %+v\nwant %s, %v: %s", got, status, c.running, c.state, c.message)
				}
			})
		})
	}
}

// A paused update goes on where it was, and earlier failures do not pause it again.
func TestResume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a")
		w.exit["app:2"] = api.TaskState_FAILED
		w.service("web", replicas(3))
		w.pass(time.Second)
		w.change("web", image("app:2"))
		w.pass(time.Minute)
		if s := w.status("web"); s.GetState() != api.UpdateStatus_PAUSED {
			t.Fatalf("the update is %v", s)
		}
		delete(w.exit, "app:2") // what it needs is there now
		w.update(func(tx *store.Tx) error {
			s := store.Services.Get(tx, "web").Copy()
			s.UpdateStatus = &api.UpdateStatus{State: api.UpdateStatus_UPDATING}
			_, err := store.Services.Update(tx, s)
			return err
		})
		w.pass(time.Minute)
		if s := w.status("web"); s.GetState() != api.UpdateStatus_COMPLETED || w.running("web") != "1@a:app:2 2@a:app:2 3@a:app:2" {
			t.Errorf("%s, %v", w.running("web"), s)
		}
	})
}

// Tasks that run on beside new ones are kept if the update is rolled back.
func TestRollbackKeepsTasks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a")
		w.exit["bad"] = api.TaskState_FAILED
		w.service("web", replicas(3))
		w.settle()
		w.change("web", func(s *api.ServiceSpec) {
			s.Update = &api.UpdateConfig{Order: api.UpdateConfig_START_FIRST, FailureAction: api.UpdateConfig_ROLLBACK}
			image("bad")(s)
		})
		w.pass(time.Minute)
		good := 0
		for _, task := range w.tasks("web") {
			if task.Spec.GetContainer().Image == "app:1" {
				good++
			}
		}
		if got := w.running("web"); good != 3 || got != "1@a:app:1 2@a:app:1 3@a:app:1" {
			t.Errorf("%s after %d tasks with this image", got, good)
		}
	})
}

// The next task is replaced once the one before has run for as long as the delay.
func TestRolloutDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a")
		w.service("web", replicas(3))
		w.settle()
		w.change("web", func(s *api.ServiceSpec) {
			s.Update = &api.UpdateConfig{Parallelism: 1, Delay: types.DurationProto(10 * time.Second)}
			image("app:2")(s)
		})
		for i, want := range []string{
			"1@a:app:2 2@a:app:1 3@a:app:1", "1@a:app:2 2@a:app:2 3@a:app:1", "1@a:app:2 2@a:app:2 3@a:app:2",
		} {
			w.pass(5 * time.Second)
			if got := w.running("web"); got != want {
				t.Errorf("after %d delays: %s, want %s", i, got, want)
			}
			w.pass(5*time.Second + 100*time.Millisecond)
		}
	})
}

// change updates a service as a user does.
func (w *world) change(name string, change func(*api.ServiceSpec)) {
	w.t.Helper()
	w.update(func(tx *store.Tx) error {
		s := store.Services.Get(tx, name)
		spec := s.Spec.Copy()
		change(spec)
		_, err := rules.UpdateService(tx, name, &s.Meta.Version, spec)
		return err
	})
}

// pass lets time pass, in which the engines and the controllers work.
func (w *world) pass(d time.Duration) {
	w.t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(max(50*time.Millisecond, d/1000)) {
		synctest.Wait()
		w.work()
	}
}

// A version whose containers end after a moment replaces only the first tasks.
func TestFirstTasksAreWatched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a")
		w.service("web", replicas(3))
		w.pass(time.Second)
		w.change("web", image("app:2"))
		w.pass(2 * time.Second)
		w.end("web", "app:2")
		w.pass(time.Minute)
		if got := w.running("web"); !strings.Contains(got, "2@a:app:1 3@a:app:1") || w.status("web").GetState() != api.UpdateStatus_PAUSED {
			t.Errorf("%s, %v", got, w.status("web"))
		}
	})
}

// A node may run a task that it would not get again, because its engine has lost a plugin, or because an earlier release placed it there.
func TestUpdateKeepsATaskThatItsEngineCouldNotStartAgain(t *testing.T) {
	secure := func(s *api.ServiceSpec) { s.Task.GetContainer().Privileges = &api.Privileges{NoNewPrivileges: true} }
	global := func(s *api.ServiceSpec) { secure(s); s.Mode = &api.ServiceSpec_Global{Global: &api.GlobalService{}} }
	logged := func(s *api.ServiceSpec) { s.Task.LogDriver = &api.Driver{Name: "loki"} }
	for name, c := range map[string]struct {
		spec   func(*api.ServiceSpec)
		engine api.EngineDescription
	}{
		"an old engine":           {secure, api.EngineDescription{EngineVersion: "20.10.24"}},
		"that of a global task":   {global, api.EngineDescription{EngineVersion: "20.10.24"}},
		"a plugin that is absent": {logged, api.EngineDescription{Plugins: []*api.PluginDescription{{Type: "Log", Name: "local"}}}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, "a")
				running := func() (images []string) {
					tasks, _ := store.Tasks.FindAll(w.store.Root(), store.All())
					for _, one := range tasks {
						if one.Status.State == api.TaskState_RUNNING {
							images = append(images, one.Spec.GetContainer().Image)
						}
					}
					return images
				}
				w.service("web", c.spec)
				w.pass(time.Minute)

				w.node("a", func(n *api.Node) { n.Description.Engine = &c.engine })
				w.change("web", image("app:2"))
				w.pass(time.Minute)
				if got := running(); !slices.Equal(got, []string{"app:1"}) {
					t.Fatalf("while the update waits, the running tasks have the images %q", got)
				}

				w.node("a", func(n *api.Node) { n.Description.Engine = nil })
				w.pass(time.Minute)
				if got := running(); !slices.Equal(got, []string{"app:2"}) {
					t.Errorf("once the engine is fit, the running tasks have the images %q", got)
				}
			})
		})
	}
}
