package journal_test

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/leader/journal"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// fixture is a store with a journal. It is the journal's Raft, and the writer of its log.
type fixture struct {
	t        *testing.T
	loop     *storetest.Loop
	changed  chan struct{}
	caughtUp chan struct{} // ReadIndex waits until it is closed

	mu    sync.Mutex
	lines []string
}

func newFixture(t *testing.T) *fixture {
	return &fixture{t: t, loop: storetest.NewLoop(t, store.Options{}), changed: make(chan struct{})}
}

func (f *fixture) Changed() <-chan struct{} { return f.changed }

func (f *fixture) ReadIndex(context.Context) error {
	if f.caughtUp != nil {
		<-f.caughtUp
	}
	return nil
}

func (f *fixture) Write(line []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	_, text, _ := strings.Cut(strings.TrimSpace(string(line)), " level=")
	f.lines = append(f.lines, strings.Replace(text, " msg=", " ", 1))
	return len(line), nil
}

// lead runs a journal until the returned function is called, or the test ends.
func (f *fixture) lead() (endTerm func()) {
	ctx, cancel := context.WithCancel(f.t.Context())
	logger := slog.New(slog.NewTextHandler(f, nil))
	go leader.Run(ctx, f.loop.Store, logger, &journal.Journal{Raft: f, Store: f.loop.Store, Logger: logger})
	synctest.Wait()
	return cancel
}

// take returns the lines since the last call.
func (f *fixture) take() []string {
	synctest.Wait()
	f.mu.Lock()
	defer f.mu.Unlock()
	lines := f.lines
	f.lines = nil
	return lines
}

func (f *fixture) want(step string, lines ...string) {
	f.t.Helper()
	if got := f.take(); !slices.Equal(got, lines) {
		f.t.Errorf("%s: the log has\n%s\nwant\n%s", step, strings.Join(got, "\n"), strings.Join(lines, "\n"))
	}
}

func (f *fixture) update(fn func(*store.Tx) error) {
	f.t.Helper()
	if _, err := f.loop.Store.Update(f.t.Context(), fn); err != nil {
		f.t.Fatal(err)
	}
}

// node changes a node, which is created first if it does not exist.
func (f *fixture) node(id string, change func(*api.Node)) {
	f.t.Helper()
	f.update(func(tx *store.Tx) error {
		n, write := &api.Node{ID: id}, store.Nodes.Create
		if old := store.Nodes.Get(tx, id); old != nil {
			n, write = old.Copy(), store.Nodes.Update
		}
		change(n)
		_, err := write(tx, n)
		return err
	})
}

func (f *fixture) removeNode(id string) {
	f.t.Helper()
	f.update(func(tx *store.Tx) error {
		_, err := store.Nodes.Delete(tx, id)
		return err
	})
}

// service changes a service, which is created first if it does not exist.
func (f *fixture) service(name string, change func(*api.Service)) {
	f.t.Helper()
	f.update(func(tx *store.Tx) error {
		s, write := &api.Service{ID: name, Spec: api.ServiceSpec{Annotations: api.Annotations{Name: name}}}, store.Services.Create
		if old := store.Services.Get(tx, name); old != nil {
			s, write = old.Copy(), store.Services.Update
		}
		change(s)
		_, err := write(tx, s)
		return err
	})
}

func connect(n *api.Node) {
	n.Description = &api.NodeDescription{Hostname: "host-" + n.ID}
	n.Status = api.NodeStatus{State: api.NodeStatus_READY, Addr: "a"}
}

func lose(n *api.Node) { n.Status.State, n.Status.Message = api.NodeStatus_DOWN, "silent" }

// quote stands for an engine's error with a password, which must not reach the log.
const quote = "cannot mount: password=hunter2"

func failRun(s *api.Service) {
	run := &api.JobRun{Iteration: &api.Version{Index: s.Meta.Version.Index}, Outcome: api.JobRun_FAILED, Message: quote}
	s.JobRuns = append([]*api.JobRun{run}, s.JobRuns[:min(len(s.JobRuns), 2)]...)
}

func TestMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.loop.ChangePeer(t, state.AddVoter, holdfast.Peer{RaftID: 1, NodeID: "n1", Hostname: "m1"})
		f.lead()

		const m2 = " manager=m2 addr=a2 raft=255"
		for _, step := range []struct {
			name   string
			change state.ChangeType
			want   []string
		}{
			{"a learner is added", state.AddLearner, []string{`INFO "a manager joined"` + m2}},
			{"it is promoted", state.AddVoter, []string{`INFO "a manager got its vote"` + m2}},
			{"it is updated", state.UpdatePeer, nil},
			{"it is removed", state.RemovePeer, []string{`INFO "a manager was removed"` + m2}},
		} {
			f.loop.ChangePeer(t, step.change, holdfast.Peer{RaftID: 255, NodeID: "n2", Hostname: "m2", Addr: "a2"})
			f.changed <- struct{}{}
			f.want(step.name, step.want...)
		}
	})
}

func TestNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.lead()

		const n1 = " node=host-n1 id=n1"
		availability := func(a api.NodeSpec_Availability) func(*api.Node) {
			return func(n *api.Node) { n.Spec.Availability = a }
		}
		for _, step := range []struct {
			name, id string
			change   func(*api.Node)
			want     []string
		}{
			{"an engine gets a certificate", "n1", func(*api.Node) {}, nil},
			{"it connects", "n1", connect, []string{`INFO "an engine joined"` + n1 + " addr=a role=worker"}},
			{"it gets a label", "n1", func(n *api.Node) { n.Spec.Annotations.Labels = map[string]string{"a": "b"} }, nil},
			{"it is lost", "n1", lose, []string{`WARN "a node is down"` + n1 + " reason=silent"}},
			{"it returns", "n1", connect, []string{`INFO "a node is ready"` + n1}},
			{"it is drained", "n1", availability(api.NodeSpec_DRAIN), []string{`INFO "a node is drained"` + n1}},
			{"it is paused", "n1", availability(api.NodeSpec_PAUSE), []string{`INFO "a node is paused"` + n1}},
			{"it is activated", "n1", availability(api.NodeSpec_ACTIVE), []string{`INFO "a node is active"` + n1}},
			{
				"it is promoted", "n1", func(n *api.Node) { n.Role, n.ManagerEngine = api.NodeRole_MANAGER, &api.ManagerEngine{} },
				[]string{`INFO "an engine changed its role"` + n1 + " role=manager"},
			},
			{"a manager gets its node", "m1", func(n *api.Node) { connect(n); n.Role = api.NodeRole_MANAGER }, nil},
			{"the manager is lost", "m1", lose, nil},
		} {
			f.node(step.id, step.change)
			f.want(step.name, step.want...)
		}

		f.removeNode("n1")
		f.want("the engine is removed", `INFO "an engine was removed"`+n1)
	})
}

func TestServices(t *testing.T) {
	status := func(state api.UpdateStatus_UpdateState) func(*api.Service) {
		return func(s *api.Service) { s.UpdateStatus = &api.UpdateStatus{State: state, Message: quote} }
	}
	const web, see = " service=web version=1", ` see="ctl service why web"`
	for name, c := range map[string]struct {
		change func(*api.Service)
		want   []string
	}{
		"an update completes":      {status(api.UpdateStatus_COMPLETED), []string{`INFO "an update completed"` + web}},
		"an update fails":          {status(api.UpdateStatus_PAUSED), []string{`WARN "an update failed, and is paused"` + web + see}},
		"a rollback completes":     {status(api.UpdateStatus_ROLLBACK_COMPLETED), []string{`INFO "a rollback completed"` + web}},
		"a rollback fails":         {status(api.UpdateStatus_ROLLBACK_PAUSED), []string{`WARN "a rollback failed, and is paused"` + web + see}},
		"a user begins a rollback": {status(api.UpdateStatus_ROLLBACK_STARTED), nil},
		"a user pauses an update": {func(s *api.Service) {
			s.UpdateStatus.State, s.UpdateStatus.PausedByUser = api.UpdateStatus_PAUSED, true
		}, nil},
		"an automatic rollback begins": {
			func(s *api.Service) {
				s.UpdateStatus.State, s.PreviousSpecVersion = api.UpdateStatus_ROLLBACK_STARTED, &api.Version{Index: 1}
			},
			[]string{`WARN "an update failed, and is being rolled back"` + web + see},
		},
		"a job fails":     {failRun, []string{`WARN "a job failed"` + web + see}},
		"a job completes": {func(s *api.Service) { s.JobRuns = []*api.JobRun{{Outcome: api.JobRun_COMPLETE}} }, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				f.lead()
				f.service("web", status(api.UpdateStatus_UPDATING))

				f.service("web", c.change)
				f.want("the change", c.want...)

				f.service("web", func(s *api.Service) { s.Rebalancing = true })
				f.want("a later change")
			})
		})
	}
}

func TestReleases(t *testing.T) {
	const shop = " stack=shop release=2 by=root"
	for name, c := range map[string]struct {
		decide func(*api.Release)
		want   string
	}{
		"a release succeeds": {func(r *api.Release) { r.SucceededAt = store.Timestamp(time.Now()) }, `INFO "a release succeeded"` + shop},
		"a rollback fails": {
			func(r *api.Release) { r.Failure, r.RollbackOf = quote, 1 },
			`WARN "a release failed"` + shop + ` restores=1 see="ctl stack history shop"`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				f.lead()
				f.update(func(tx *store.Tx) error {
					annotations := api.Annotations{Name: "shop.2", Labels: map[string]string{store.StackLabel: "shop"}}
					_, err := store.Releases.Create(tx, &api.Release{ID: "r", Annotations: annotations, Number: 2, Actor: "root"})
					return err
				})

				for _, change := range []func(*api.Release){c.decide, func(r *api.Release) { r.Uninstalled = true }} {
					f.update(func(tx *store.Tx) error {
						r := store.Releases.Get(tx, "r").Copy()
						change(r)
						_, err := store.Releases.Update(tx, r)
						return err
					})
				}
				f.want("the release", c.want)
			})
		})
	}
}

// A manager that has restarted may be elected while it still applies its log.
func TestNewLeaderRepeatsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.node("n1", connect)
		f.node("n2", connect)
		f.caughtUp = make(chan struct{})
		f.lead()

		f.node("n1", lose)
		f.removeNode("n2")
		f.loop.ChangePeer(t, state.AddVoter, holdfast.Peer{RaftID: 2, Hostname: "m2"})
		close(f.caughtUp)
		f.want("the old log is applied")

		f.removeNode("n1")
		f.want("a new change", `INFO "an engine was removed" node=host-n1 id=n1`)
	})
}

func TestMassFailureIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		changeAll := func(change func(*api.Node)) {
			for i := range 1000 {
				f.node(fmt.Sprint("n", i), change)
			}
		}
		changeAll(connect)
		endTerm := f.lead()

		changeAll(lose)
		if lines := f.take(); len(lines) != 50 {
			t.Errorf("1,000 nodes that go down write %d lines, want 50", len(lines))
		}
		f.removeNode("n0")
		f.want("another kind of line", `INFO "an engine was removed" node=host-n0 id=n0`)
		time.Sleep(time.Minute)
		f.want("the end of the minute", `WARN "similar lines were left out of the log" line="a node is down" count=950`)

		changeAll(connect)
		f.take()
		endTerm()
		f.want("the end of the term", `INFO "similar lines were left out of the log" line="a node is ready" count=949`)
	})
}

func TestFailingJobHidesNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.lead()
		f.service("often", func(*api.Service) {})
		f.service("once", func(*api.Service) {})

		for range 59 {
			f.service("often", failRun)
			time.Sleep(time.Second)
		}
		f.service("once", failRun)
		time.Sleep(time.Hour)

		f.want("a minute of failures", append(
			slices.Repeat([]string{`WARN "a job failed" service=often version=1 see="ctl service why often"`}, 5),
			`WARN "a job failed" service=once version=1 see="ctl service why once"`,
			`WARN "similar lines were left out of the log" line="a job failed" count=54`,
		)...)
	})
}
