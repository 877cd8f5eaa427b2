package controllers_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/orchestration/localdata"
	"holdfast/manager/controllers"
	"holdfast/manager/rules"
	"holdfast/manager/state/store"
)

// A new node with the hostname of a slot's home may have an empty disk. That is reported until a user accepts it.
func TestSlotOnANamesakeIsReported(t *testing.T) {
	for name, c := range map[string]struct {
		sticky, removed, moved bool
		note                   string
	}{
		"sticky":               {sticky: true, note: "may have an empty disk"},
		"its home was removed": {sticky: true, removed: true, note: "may have an empty disk"},
		"a local volume":       {note: "may have an empty disk"},
		"it is sent back":      {moved: true, note: "may have an empty disk"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, "a")
				w.service("db", func(s *api.ServiceSpec) {
					s.Sticky, s.Task.GetContainer().Mounts = c.sticky, []*api.Mount{{Type: api.Mount_VOLUME, Source: "data", Target: "/data"}}
				})
				w.settle()
				if c.moved {
					w.node("b", func(*api.Node) {})
				}
				w.loseMachine("a", c.removed)
				w.node("new", func(n *api.Node) { n.Description.Hostname = "a" })
				if c.moved {
					w.chooseHome(true, nil)
				}
				w.settleFor(5 * time.Minute)
				w.end("db", "new") // the report outlasts the task
				w.settleFor(5 * time.Minute)
				w.wantDoubt(c.note)
				w.chooseHome(true, new(errkind.Refused))
				w.chooseHome(false, nil)
				w.settleFor(time.Minute)
				if left := store.Services.Get(w.store.Root(), "db").LeftData; len(left) > 0 {
					t.Errorf("after it was accepted, the records are %v", left)
				}
			})
		})
	}
}

func (w *world) settleFor(d time.Duration) {
	w.settle()
	w.pass(d)
}

// loseMachine lets a node be down for long, and then removes it if that is asked for.
func (w *world) loseMachine(id string, remove bool) {
	w.node(id, func(n *api.Node) { n.Status.State = api.NodeStatus_DOWN })
	w.settleFor(5 * time.Minute)
	if remove {
		w.update(func(tx *store.Tx) error { _, err := rules.RemoveNode(tx, id, false); return err })
	}
}

// chooseHome decides about the service db. That must fail with an error of a kind, unless the kind is nil.
func (w *world) chooseHome(goBack bool, kind *errkind.Kind) {
	w.t.Helper()
	_, err := (&controllers.Server{Store: w.store}).ChooseHome(w.t.Context(), &holdfast.ChooseHomeRequest{ServiceID: "db", GoBack: goBack})
	if kind == nil && err != nil || kind != nil && !errkind.Is(err, *kind) {
		w.t.Errorf("go back %v: %v", goBack, err)
	}
}

// wantDoubt checks what users read about the service db, whose task runs on the node new.
func (w *world) wantDoubt(note string) {
	w.t.Helper()
	tx := w.store.Root()
	s := store.Services.Get(tx, "db")
	lines := localdata.Explain(s, w.tasks("db"), map[string]*api.Node{"new": store.Nodes.Get(tx, "new")}, 1)
	if len(lines) == 0 || !strings.Contains(lines[0], "a new node with the hostname a") || !strings.Contains(localdata.Note(s), note) {
		w.t.Errorf("the tasks are %s, the note is %q, and the explanation %q", w.running("db"), localdata.Note(s), lines)
	}
}
