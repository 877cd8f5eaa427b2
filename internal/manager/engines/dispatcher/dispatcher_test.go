package dispatcher_test

import (
	"errors"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"holdfast/api"
	"holdfast/internal/manager/auth/clusterkeys"
	"holdfast/manager/state/store"
)

func discard() *slog.Logger { return slog.New(slog.NewTextHandler(io.Discard, nil)) }

// assign creates a task on a node, which uses a secret.
func (f *fixture) assign(id, node string) {
	f.t.Helper()
	f.update(func(tx *store.Tx) error {
		if store.Secrets.Get(tx, "s-"+id) == nil {
			if _, err := store.Secrets.Create(tx, &api.Secret{ID: "s-" + id, Spec: api.SecretSpec{Data: []byte("data of " + id)}}); err != nil {
				return err
			}
		}
		_, err := store.Tasks.Create(tx, &api.Task{
			ID: id, NodeID: node, ServiceAnnotations: api.Annotations{Name: "web"}, DesiredState: api.TaskState_RUNNING,
			Status: api.TaskStatus{State: api.TaskState_ASSIGNED},
			Spec: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "app:1", Secrets: []*api.SecretReference{{
				SecretID: "s-" + id, Target: &api.SecretReference_File{File: &api.FileTarget{Name: "s"}},
			}}}}},
		})
		return err
	})
}

func (f *fixture) change(id string, fn func(t *api.Task)) {
	f.t.Helper()
	f.update(func(tx *store.Tx) error {
		t := store.Tasks.Get(tx, id).Copy()
		fn(t)
		_, err := store.Tasks.Update(tx, t)
		return err
	})
}

func (w *worker) want(when string, has map[string]string) {
	w.f.t.Helper()
	if !maps.Equal(w.has, has) {
		w.f.t.Errorf("%s, the worker has %v, want %v", when, w.has, has)
	}
}

// A worker becomes READY, gets its tasks with what they need, and reports what becomes of them.
func TestWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		w := f.join("n1")
		w.begin()
		go w.beat()
		if n := f.node("n1"); n.Status.State != api.NodeStatus_READY || n.Status.Addr != "10.0.0.9" || n.Description.Hostname != "host" {
			t.Errorf("after it has joined: %v", n)
		}
		if m := w.session; len(m.Managers) != 1 || m.Managers[0].Peer.Addr != "10.0.0.1:2377" || m.Node.ID != "n1" || string(m.RootCA) != "root" {
			t.Errorf("the session says %v", m)
		}
		f.assign("t1", "n1")
		f.assign("t2", "n2")
		s := w.assignments()
		w.apply(s)
		w.want("at first", map[string]string{"task t1": "RUNNING", "secret s-t1": "data of t1"})
		f.assign("t3", "n1")
		w.apply(s)
		w.want("after another task", map[string]string{"task t1": "RUNNING", "secret s-t1": "data of t1", "task t3": "RUNNING", "secret s-t3": "data of t3"})

		before := f.store.Root().Revision()
		for _, state := range []api.TaskState{api.TaskState_ACCEPTED, api.TaskState_PREPARING, api.TaskState_READY, api.TaskState_RUNNING} {
			w.report("t1", state)
			w.report("t2", state)
		}
		time.Sleep(time.Second)
		if got := f.task("t1").Status.State; got != api.TaskState_RUNNING {
			t.Errorf("t1 is %v", got)
		}
		if got := f.task("t2").Status.State; got != api.TaskState_ASSIGNED {
			t.Errorf("a worker has changed a task of another one: %v", got)
		}
		if n := f.store.Root().Revision() - before; n != 1 {
			t.Errorf("the reports took %d transactions", n)
		}
		w.report("t1", api.TaskState_STARTING)
		time.Sleep(time.Second)
		if got := f.task("t1").Status.State; got != api.TaskState_RUNNING {
			t.Errorf("a late report has set it to %v", got)
		}

		f.change("t1", func(t *api.Task) { t.DesiredState = api.TaskState_SHUTDOWN })
		w.apply(s) // the first message since t3: the worker does not get its own reports back
		if w.has["task t1"] != "SHUTDOWN" {
			t.Errorf("it has %v", w.has)
		}
		w.report("t1", api.TaskState_SHUTDOWN)
		w.apply(s)
		w.want("after the task has ended", map[string]string{"task t1": "SHUTDOWN", "task t3": "RUNNING", "secret s-t3": "data of t3"})
		f.update(func(tx *store.Tx) error { _, err := store.Tasks.Delete(tx, "t1"); return err })
		w.apply(s)
		w.want("after it was removed", map[string]string{"task t3": "RUNNING", "secret s-t3": "data of t3"})
	})
}

// A worker that is silent is DOWN, and READY again when it comes back.
func TestSilentWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		w := f.join("n1")
		session := w.begin()
		go w.beat()
		time.Sleep(time.Minute)
		if n := f.node("n1"); n.Status.State != api.NodeStatus_READY || n.Meta.Changes != 2 {
			t.Errorf("after a minute: %v; heartbeats must not be written", n)
		}
		w.leave()
		if _, err := session.Recv(); err == nil {
			t.Error("the session goes on")
		}
		time.Sleep(10 * time.Second)
		if n := f.node("n1"); n.Status.State != api.NodeStatus_READY {
			t.Error("it is DOWN too early")
		}
		time.Sleep(10 * time.Second)
		if n := f.node("n1"); n.Status.State != api.NodeStatus_DOWN || n.Status.Message == "" {
			t.Errorf("after 20 seconds: %v", n.Status)
		}
		w = f.connect("n1")
		session = w.begin()
		if n := f.node("n1"); n.Status.State != api.NodeStatus_READY || n.Status.Message != "" {
			t.Errorf("back again: %v", n.Status)
		}
		// It hangs: the connection stays, but there are no heartbeats.
		_, err := session.Recv()
		for err == nil {
			_, err = session.Recv()
		}
		if !strings.Contains(err.Error(), "heartbeats") {
			t.Errorf("the session of a worker that hangs ends with %v", err)
		}
	})
}

// What must end a session, and what must prevent one.
func TestSessionsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		first := f.join("n1")
		old := first.begin()
		go first.beat()
		second := f.connect("n1")
		again := second.begin()
		go second.beat()
		if _, err := old.Recv(); err == nil || !strings.Contains(err.Error(), "a new session") {
			t.Errorf("the older session ends with %v", err)
		}
		if _, err := first.client.UpdateTaskStatus(first.ctx, &api.UpdateTaskStatusRequest{SessionID: first.session.SessionID}); status.Code(err) != codes.InvalidArgument {
			t.Errorf("a report in the older session: %v", err)
		}
		// A manager that may be behind never says which tasks there are: the engine would remove the others.
		f.refuses.Store(true)
		if m, err := second.assignments().Recv(); err == nil {
			t.Errorf("a manager that cannot read sends %v", m)
		}
		f.alone.Store(true)
		time.Sleep(3 * time.Second)
		f.alone.Store(false) // a short election
		time.Sleep(3 * time.Second)
		f.alone.Store(true)
		began := time.Now()
		if _, err := again.Recv(); err == nil || !strings.Contains(err.Error(), "no leader") || time.Since(began) < 5*time.Second {
			t.Errorf("without a leader, the session ends after %v with %v", time.Since(began), err)
		}
	})
}

// A worker that was away when its node was removed gets one session, in which it removes its containers.
func TestRemovedWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		w := f.join("n1")
		session := w.begin()
		go w.beat()
		f.assign("t1", "n1")
		s := w.assignments()
		w.apply(s)
		f.update(func(tx *store.Tx) error {
			_, err := store.Nodes.Delete(tx, "n1")
			return err
		})
		if _, err := session.Recv(); status.Code(err) != codes.NotFound {
			t.Errorf("its session ends with %v", err)
		}
		w = f.connect("n1")
		w.has["task t1"] = "RUNNING"
		session = w.begin()
		go w.beat()
		if m := w.session; m.Node != nil || len(m.NetworkBootstrapKeys) > 0 || len(m.Managers) == 0 {
			t.Errorf("the last session says %v", m)
		}
		w.apply(w.assignments())
		w.want("in its last session", map[string]string{})
		if _, err := session.Recv(); status.Code(err) != codes.NotFound {
			t.Errorf("the last session ends with %v", err)
		}
		if _, err := receive(f.connect("n1")); status.Code(err) != codes.NotFound {
			t.Errorf("another session: %v", err)
		}
	})
}

// Tasks that end with their engine have neither completed nor failed.
func TestRestartedEngine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		w := f.join("n1")
		w.begin()
		go w.beat()
		for _, id := range []string{"t1", "t2", "t3"} {
			f.assign(id, "n1")
			w.report(id, api.TaskState_RUNNING)
		}
		w.report("t3", api.TaskState_COMPLETE)
		time.Sleep(time.Second)
		last := w.session.SessionID
		states := func() (all []api.TaskState) {
			time.Sleep(time.Second)
			for _, id := range []string{"t1", "t2", "t3"} {
				all = append(all, f.task(id).Status.State)
			}
			return all
		}
		w = f.connect("n1")
		w.previous = last // the connection was lost, and the engine runs on
		w.begin()
		go w.beat()
		w.report("t1", api.TaskState_FAILED)
		if got, want := states(), []api.TaskState{api.TaskState_FAILED, api.TaskState_RUNNING, api.TaskState_COMPLETE}; !slices.Equal(got, want) {
			t.Errorf("after another connection, the tasks are %v, want %v", got, want)
		}
		w = f.connect("n1")
		w.begin()
		go w.beat()
		for _, id := range []string{"t1", "t2", "t3"} {
			w.report(id, api.TaskState_COMPLETE)
		}
		if got, want := states(), []api.TaskState{api.TaskState_FAILED, api.TaskState_ORPHANED, api.TaskState_COMPLETE}; !slices.Equal(got, want) {
			t.Errorf("after a restart, the tasks are %v, want %v", got, want)
		}
	})
}

// The port for gossip is needed when an engine has started, but not when one goes on in another session.
func TestEngineStarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		w := f.join("n1")
		for _, started := range []int{1, 0} {
			w.begin()
			w.previous = w.session.SessionID
			if n := len(f.started); n != started {
				t.Fatalf("%d engines have started, want %d", n, started)
			}
			if started > 0 && <-f.started != "10.0.0.9" {
				t.Error("it has another address")
			}
		}
	})
}

// A worker that has missed the announcement of a hand-back learns the engines' addresses when it comes back.
func TestSessionAfterHandBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		w := f.join("n1")
		f.update(func(tx *store.Tx) error {
			engine := &api.Node{ID: "e", Role: api.NodeRole_MANAGER, ManagerEngine: &api.ManagerEngine{RaftID: 7, Addr: "10.0.0.7:2377"}}
			clusters, err := store.Clusters.FindAll(tx, store.All())
			if err != nil {
				return err
			}
			c := clusters[0].Copy()
			c.HandBack = &api.HandBack{Term: 1, Index: 1}
			if _, err = store.Nodes.Create(tx, engine); err == nil {
				_, err = store.Clusters.Update(tx, c)
			}
			return err
		})
		m, err := receive(w)
		if err != nil || len(m.Managers) != 1 || m.Managers[0].Peer.Addr != "10.0.0.7:2377" || m.SessionID != "" {
			t.Errorf("the worker gets %v, %v", m, err)
		}
	})
}

func receive(w *worker) (*api.SessionMessage, error) {
	s, err := w.client.Session(w.ctx, &api.SessionRequest{})
	if err != nil {
		return nil, err
	}
	return s.Recv()
}

// A task that would crash an engine is not sent, and its status says why.
func TestRefusedTask(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		w := f.join("n1")
		w.begin()
		go w.beat()
		f.assign("t1", "n1")
		f.change("t1", func(t *api.Task) {
			t.Networks = []*api.NetworkAttachment{{Network: &api.Network{ID: "net", Spec: api.NetworkSpec{Annotations: api.Annotations{Name: "back"}}}}}
		})
		w.apply(w.assignments())
		w.want("at first", map[string]string{})
		time.Sleep(time.Second)
		if s := f.task("t1").Status; s.State != api.TaskState_REJECTED || !strings.Contains(s.Err, "network back has no driver") {
			t.Errorf("its status is %v", s)
		}
	})
}

// A new session waits for a leader, but not longer than an engine does.
func TestSessionWaitsForLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		w := f.join("n1")
		f.refuses.Store(true)
		time.AfterFunc(2*time.Second, func() { f.refuses.Store(false) })
		began := time.Now()
		w.begin()
		if took := time.Since(began); took < 2*time.Second || took > 3*time.Second {
			t.Errorf("with a leader after 2 s, the session began after %v", took)
		}
		f.refuses.Store(true)
		began = time.Now()
		if _, err := receive(w); err == nil || time.Since(began) > 5*time.Second {
			t.Errorf("without a leader, it ended after %v with %v", time.Since(began), err)
		}
	})
}

// After a restore, an engine that may have later network keys is led back to the cluster's, once.
func TestKeysAfterRestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		w := f.join("a")
		w.begin()
		before := w.session.SessionID
		var keys []*api.EncryptionKey
		f.update(func(tx *store.Tx) error {
			all, err := store.Clusters.FindAll(tx, store.All())
			c := all[0].Copy()
			c.Refounding = &api.Refounding{FirstKeyNumber: 1000, KeysBehind: true}
			err = errors.Join(err, clusterkeys.RenewEngineKeys(c, time.Now()))
			keys = c.NetworkBootstrapKeys
			_, failed := store.Clusters.Update(tx, c)
			return errors.Join(err, failed)
		})
		steps := func(previous string) (n int) {
			w.previous = previous
			for s := w.begin(); !w.session.NetworkBootstrapKeys[0].Equal(keys[0]); n++ {
				var err error
				if w.session, err = s.Recv(); err != nil {
					t.Fatal(err)
				}
			}
			return n
		}
		old := steps(before)
		if again, started := steps(w.session.SessionID), steps(""); old != 2 || again != 0 || started != 0 {
			t.Errorf("steps: %d at first, %d in the next session, %d after a start", old, again, started)
		}
	})
}
