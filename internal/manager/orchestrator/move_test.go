package orchestrator_test

import (
	"strings"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/orchestrator"
	"holdfast/internal/manager/rules/copies"
	"holdfast/internal/model/id"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/wire"
	"holdfast/manager/state/store"
)

const (
	stepHold    = holdfast.CopiesChange_HOLD
	stepStop    = holdfast.CopiesChange_STOP
	stepFill    = holdfast.CopiesChange_FILL
	stepRenew   = holdfast.CopiesChange_RENEW
	stepRelease = holdfast.CopiesChange_RELEASE
	stepLoaded  = holdfast.CopiesChange_LOADED
	stepEmptied = holdfast.CopiesChange_EMPTIED
	stepMove    = holdfast.CopiesChange_MOVE
)

func (w *world) changeCopies(c *holdfast.CopiesChange) (*holdfast.MovePlan, error) {
	return (&orchestrator.Server{Store: w.store}).ChangeCopies(w.t.Context(), c)
}

// try makes a step with the volume "data" of a node, for the hold "h".
func (w *world) try(step holdfast.CopiesChange_Step, node string) error {
	_, err := w.changeCopies(&holdfast.CopiesChange{
		Step: step, Volumes: []holdfast.NodeVolume{{NodeID: node, Name: "data"}}, HoldID: "h", Purpose: "copied", AsOf: w.store.Root().Revision(),
	})
	w.settle()
	return err
}

func (w *world) take(step holdfast.CopiesChange_Step, node string) {
	w.t.Helper()
	if err := w.try(step, node); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) planMove(r holdfast.MoveService) (*holdfast.MovePlan, error) {
	r.ServiceID = "web"
	return w.changeCopies(&holdfast.CopiesChange{Step: stepMove, Move: &r})
}

func (w *world) completeMove(r holdfast.MoveService) error {
	r.ServiceID, r.Node = "web", "b"
	_, err := w.changeCopies(&holdfast.CopiesChange{Step: stepMove, Move: &r, HoldID: "h"})
	return err
}

func (w *world) wantRefusal(err error, words string) {
	w.t.Helper()
	if err == nil || !strings.Contains(err.Error(), words) {
		w.t.Errorf("got %v, want %q", err, words)
	}
}

func (w *world) wantNothingRunning(service string) {
	w.t.Helper()
	for _, t := range w.tasks(service) {
		if task.Running(t) {
			w.t.Errorf("%s runs on %s", service, t.NodeID)
		}
	}
}

// Whoever makes the steps of a move may die after any of them. The task then runs on complete data, and another attempt succeeds.
func TestInterruptedMove(t *testing.T) {
	for name, spec := range map[string]specChange{
		"by default": plain,
		"without restarts": func(s *api.ServiceSpec) {
			s.Task.Restart = &api.RestartPolicy{Condition: api.RestartPolicy_NONE}
		},
		"with start-first": func(s *api.ServiceSpec) { s.Update = &api.UpdateConfig{Order: api.UpdateConfig_START_FIRST} },
	} {
		for made := range 4 {
			t.Run(name, func(t *testing.T) {
				withVolume(t, 1, spec, func(w *world) {
					steps := []func(){
						func() { w.take(stepFill, "b") },
						func() { w.take(stepStop, "a"); w.wantNothingRunning("web"); w.wantReason("web", "is being copied") },
						func() { w.pass(copies.HoldLifetime / 2); w.take(stepRenew, "a"); w.take(stepRenew, "b") },
						func() { w.pass(copies.HoldLifetime * 2 / 3); w.wantNothingRunning("web") },
					}
					for _, step := range steps[:made+1] {
						step()
					}
					w.wantNodes("web", "1@a")
					w.wantRefusal(w.completeMove(holdfast.MoveService{}), "lost its hold")
					w.wantRefusal(w.try(stepRenew, "b"), "lost its hold")
					w.wantRefusal(w.choose(holdfast.ChooseHomeRequest{ServiceID: "web", Node: "b", LeaveData: true}), "is incomplete")

					for _, step := range steps {
						step()
					}
					if err := w.completeMove(holdfast.MoveService{}); err != nil {
						t.Fatal(err)
					}
					w.wantNodes("web", "1@b")
					if source := copies.Get(w.store.Root(), "a", "data"); !source.Earlier || len(copies.Held(w.store.Root())) > 0 {
						t.Errorf("the source is %v", source)
					}
				})
			})
		}
	}
}

func TestMoveIsCompletedOnce(t *testing.T) {
	withVolume(t, 1, plain, func(w *world) {
		w.take(stepFill, "b")
		w.take(stepStop, "a")
		c := &holdfast.CopiesChange{
			Step: stepMove, Move: &holdfast.MoveService{ServiceID: "web", Node: "b"}, HoldID: "h",
			RequestID: wire.FormatRequestID(w.store.Root().Revision(), id.New()),
		}
		for range 2 {
			if _, err := w.changeCopies(c); err != nil {
				t.Error(err)
			}
		}
		w.wantNodes("web", "1@b")
	})
}

func TestMoveTakesAllUsersAlong(t *testing.T) {
	withVolume(t, 1, pinnedTo("a"), func(w *world) {
		w.service("backup", all(reading("data"), pinnedTo("a")))
		w.service("cleaner", all(writing("data"), image("other:1")))
		w.service("unrelated", all(writing("other"), pinnedTo("a")))
		w.wantNodes("cleaner", "1@a")

		r := holdfast.MoveService{Node: "b", RemoveConstraints: []string{"node.id==a"}, AddConstraints: []string{"node.id==b"}}
		before := w.store.Root().Revision()
		plan, err := w.planMove(r)
		if err != nil || len(plan.Moves) != 3 || strings.Join(plan.Constrained, " ") != "web backup" || w.store.Root().Revision() != before {
			t.Fatalf("the plan is %v, %v", plan, err)
		}

		w.take(stepFill, "b")
		w.take(stepStop, "a")
		w.wantNothingRunning("cleaner")
		if err := w.completeMove(r); err != nil {
			t.Fatal(err)
		}
		for service, want := range map[string]string{"web": "1@b", "backup": "1@b", "cleaner": "1@b", "unrelated": "1@a"} {
			w.wantNodes(service, want)
		}
	})
}

// A one-off command is pinned to the old node. It must neither block a move, nor write to the copy that was left.
func TestMoveBesideOneOffCommands(t *testing.T) {
	withVolume(t, 1, plain, func(w *world) {
		oneOff := all(writing("data"), pinnedTo("a"), labelled("holdfast.one-off", "web"))
		w.exit["ends"] = api.TaskState_COMPLETE
		w.job("ended", all(oneOff, reading("data"), image("ends")))
		w.pass(time.Minute)

		w.take(stepFill, "b")
		w.take(stepStop, "a")
		w.job("waiting", oneOff)
		w.settle()
		if err := w.completeMove(holdfast.MoveService{}); err != nil {
			w.t.Fatal(err)
		}
		w.wantNodes("web", "1@b")
		w.wantNodes("waiting", "")
		if users := copies.NewUsers(w.store.Root()).Of("a", "data"); len(users) > 0 {
			w.t.Errorf("the earlier copy is used by %v", users)
		}
	})
}

func TestRefusedMoves(t *testing.T) {
	withBind := func(s *api.ServiceSpec) {
		c := s.Task.GetContainer()
		c.Mounts = append(c.Mounts, &api.Mount{Type: api.Mount_BIND, Source: "/srv", Target: "/srv"})
	}
	secondVolume := func(s *api.ServiceSpec) {
		c := s.Task.GetContainer()
		c.Mounts = append(c.Mounts, &api.Mount{Type: api.Mount_VOLUME, Source: "more", Target: "/more"})
	}

	// Each of these happens during the copy.
	for want, meanwhile := range map[string]func(*world){
		"which is down":      func(w *world) { w.node("b", func(n *api.Node) { n.Status.State = api.NodeStatus_DOWN }) },
		"which is drained":   func(w *world) { w.node("b", func(n *api.Node) { n.Spec.Availability = api.NodeSpec_DRAIN }) },
		"excluded by":        func(w *world) { w.service("backup", all(reading("data"), pinnedTo("a"))) },
		"during the copy":    func(w *world) { w.service("web", secondVolume) },
		"/srv of task web.1": func(w *world) { w.service("web", withBind) },
		"on node b already": func(w *world) {
			w.take(stepLoaded, "b")
			w.mustChoose(holdfast.ChooseHomeRequest{ServiceID: "web", Node: "b"})
		},
		"which agent uses": func(w *world) {
			w.service("agent", all(reading("data"), func(s *api.ServiceSpec) { s.Mode = globalMode() }))
		},
		"has no data to move":  func(w *world) { w.service("web", labelled("holdfast.sticky", "false")) },
		"down or was removed":  func(w *world) { w.node("a", func(n *api.Node) { n.Status.State = api.NodeStatus_DOWN }) },
		"service web: not fou": func(w *world) { w.removeService("web") },
	} {
		t.Run(want, func(t *testing.T) {
			withVolume(t, 1, plain, func(w *world) {
				w.take(stepFill, "b")
				w.take(stepStop, "a")
				meanwhile(w)
				w.settle()
				w.wantRefusal(w.completeMove(holdfast.MoveService{}), want)
			})
		})
	}
}

func globalMode() *api.ServiceSpec_Global {
	return &api.ServiceSpec_Global{Global: &api.GlobalService{}}
}

func TestMoveOverwritesNothing(t *testing.T) {
	withVolume(t, 1, plain, func(w *world) {
		w.take(stepFill, "b")
		w.take(stepStop, "a")
		if err := w.completeMove(holdfast.MoveService{}); err != nil {
			t.Fatal(err)
		}
		w.wantNodes("web", "1@b")

		_, err := w.planMove(holdfast.MoveService{Node: "a"})
		w.wantRefusal(err, "node a has other data")
		_, err = w.planMove(holdfast.MoveService{})
		w.wantRefusal(err, "node a has other data")
		fill := &holdfast.CopiesChange{Step: stepFill, Volumes: []holdfast.NodeVolume{{NodeID: "a", Name: "data"}}, HoldID: "h"}
		_, err = w.changeCopies(fill)
		w.wantRefusal(err, "has just changed")
		fill.AsOf, fill.Replaces = w.store.Root().Revision(), true
		_, err = w.changeCopies(fill)
		w.wantRefusal(err, "node a has other data")

		w.node("c", func(*api.Node) {})
		if plan, err := w.planMove(holdfast.MoveService{}); err != nil || plan.ToNodeID != "c" {
			t.Errorf("the plan is %v, %v", plan, err)
		}
	})
}

func TestHoldStopsOnlyWhatCanStartAgain(t *testing.T) {
	withVolume(t, 1, plain, func(w *world) {
		w.wantRefusal(w.try(stepHold, "a"), "the task web.1 writes to it")
		w.wantRefusal(w.try(stepFill, "a"), "the task web.1 uses it")
		w.node("a", func(n *api.Node) { n.Spec.Availability = api.NodeSpec_PAUSE })
		w.wantRefusal(w.try(stepStop, "a"), "could not start again")
		w.node("a", func(n *api.Node) { n.Spec.Availability = api.NodeSpec_ACTIVE })

		w.job("job", writing("data"))
		w.wantNodes("job", "1@a")
		w.wantRefusal(w.try(stepStop, "a"), "would lose its work")
		_, err := w.planMove(holdfast.MoveService{Node: "b"})
		w.wantRefusal(err, "would lose its work")
		w.removeService("job")

		w.service("agent", all(writing("data"), pinnedTo("a"), image("other:1"), func(s *api.ServiceSpec) { s.Mode = globalMode() }))
		w.service("reader", reading("data"))
		w.wantNodes("agent", "0@a")
		reader := w.tasks("reader")[0].ID
		w.take(stepStop, "a")
		w.wantNothingRunning("web")
		w.wantNothingRunning("agent")
		w.wantRefusal(w.try(stepStop, "a"), "is being copied")

		w.take(stepRelease, "a")
		for _, service := range []string{"web", "agent", "reader"} {
			if t := w.tasks(service); !task.Running(t[0]) && !task.Running(t[len(t)-1]) {
				w.t.Errorf("%s does not run at once", service)
			}
		}
		if !task.Running(store.Tasks.Get(w.store.Root(), reader)) {
			t.Error("the reader was stopped")
		}
	})
}

// A service that is deployed during a restore must start on all of the archive, or not at all.
func TestTaskWaitsForALoad(t *testing.T) {
	for name, failure := range map[string]func(*world){
		"the archive is bad":  func(w *world) { w.take(stepEmptied, "b") },
		"the manager is lost": func(*world) {},
	} {
		t.Run(name, func(t *testing.T) {
			withVolume(t, 1, writing("other"), func(w *world) {
				w.take(stepFill, "b")
				w.service("db", writing("data"))
				w.settle()
				w.wantReason("db", "is being copied")

				failure(w)
				w.pass(time.Hour)
				w.wantNodes("db", "")
				w.wantReason("db", "ctl volume rm --node b data")

				w.take(stepFill, "b")
				w.take(stepLoaded, "b")
				w.wantNodes("db", "1@b")
			})
		})
	}
}

func TestListingClearsNoMark(t *testing.T) {
	withVolume(t, 1, plain, func(w *world) {
		w.take(stepFill, "b")
		w.pass(time.Minute)
		for _, step := range []holdfast.CopiesChange_Step{holdfast.CopiesChange_FOUND, holdfast.CopiesChange_NOT_FOUND} {
			w.take(step, "a")
			w.take(step, "b")
			if tx := w.store.Root(); len(copies.Get(tx, "a", "data").GetWriters()) != 1 || !copies.Get(tx, "b", "data").GetIncomplete() {
				t.Errorf("after %v: %v", step, copies.Named(tx, "data"))
			}
		}

		w.removeService("web")
		w.take(holdfast.CopiesChange_NOT_FOUND, "a")
		if v := copies.Get(w.store.Root(), "a", "data"); v != nil {
			t.Errorf("%v is left", v)
		}
	})
}

// To look at the volumes of a machine that has joined again must not keep its tasks from going there.
func TestListedVolumeIsPassedOn(t *testing.T) {
	withVolume(t, 1, plain, func(w *world) {
		w.state("a", api.NodeStatus_DOWN)
		w.take(holdfast.CopiesChange_FOUND, "b")
		r := &holdfast.PassHomesRequest{FromNodeID: "a", ToNodeID: "b", Volumes: []string{"data"}}
		if _, err := (&orchestrator.Server{Store: w.store}).PassHomes(w.t.Context(), r); err != nil {
			t.Fatal(err)
		}
		w.wantNodes("web", "1@b")
	})
}

func TestHoldOfAWrongClockExpires(t *testing.T) {
	now := time.Now()
	cases := map[time.Duration]bool{-time.Hour: true, 0: true, time.Second: false, copies.HoldLifetime: false, time.Hour: true}
	for left, want := range cases {
		if got := copies.HasExpired(&api.LocalVolume_Hold{Until: store.Timestamp(now.Add(left))}, now); got != want {
			t.Errorf("with %v left: got %v", left, got)
		}
	}
}
