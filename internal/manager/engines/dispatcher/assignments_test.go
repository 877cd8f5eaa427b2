package dispatcher_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/manager/state/store"
)

// secretOf creates the secret that assign gives to a task.
func (f *fixture) secretOf(task string, spec api.SecretSpec) {
	f.update(func(tx *store.Tx) error {
		_, err := store.Secrets.Create(tx, &api.Secret{ID: "s-" + task, Spec: spec})
		return err
	})
}

func TestSlotStateIsNotSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		w := f.join("n")
		w.begin()
		f.assign("t", "n")
		s := w.assignments()
		w.apply(s)
		f.change("t", func(t *api.Task) {
			t.SlotState, t.AssignedAt, t.Moves = &api.SlotState{Attempts: 1}, types.TimestampNow(), true
		})
		time.Sleep(time.Second)
		f.change("t", func(t *api.Task) { t.DesiredState = api.TaskState_SHUTDOWN })
		m, err := s.Recv()
		if err != nil {
			t.Fatal(err)
		}
		if got := m.Changes[0].Assignment.GetTask(); got.DesiredState != api.TaskState_SHUTDOWN || got.SlotState != nil || got.AssignedAt != nil {
			t.Errorf("the next message has %v", got)
		}
	})
}

// An engine interrupts its work on a task for any change to it. With containerd's image store, it then rejects the task.
func TestReleaseAwaitsPreparation(t *testing.T) {
	for name, c := range map[string]struct {
		desired, reported api.TaskState
		want              string
	}{
		"it is being prepared": {api.TaskState_RUNNING, api.TaskState_PREPARING, "READY"},
		"a job":                {api.TaskState_COMPLETE, api.TaskState_PREPARING, "READY"},
		"it is prepared":       {api.TaskState_RUNNING, api.TaskState_READY, "RUNNING"},
		"it is to stop":        {api.TaskState_SHUTDOWN, api.TaskState_PREPARING, "SHUTDOWN"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				w := f.join("n")
				w.begin()
				go w.beat()
				f.assign("t", "n")
				f.change("t", func(t *api.Task) { t.DesiredState = api.TaskState_READY })
				s := w.assignments()
				w.apply(s)

				w.report("t", c.reported)
				time.Sleep(time.Second)
				f.change("t", func(t *api.Task) { t.DesiredState = c.desired })
				f.assign("later", "n")
				for w.has["task later"] == "" {
					w.apply(s)
				}
				if got := w.has["task t"]; got != c.want {
					t.Fatalf("the engine has the task as %s, want %s", got, c.want)
				}

				w.report("t", api.TaskState_READY)
				for w.has["task t"] != c.desired.String() {
					w.apply(s)
				}
			})
		})
	}
}

// The worker accepts 4 MiB in a message. The first must have all tasks, and no task may come before a secret that it needs to start.
func TestAssignmentsInParts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		w := f.join("n")
		w.begin()
		const tasks, running = 32, 14
		assign := func(from, to int) {
			for i := from; i < to; i++ {
				f.secretOf(fmt.Sprint(i), api.SecretSpec{Data: make([]byte, 400<<10)})
				if f.assign(fmt.Sprint(i), "n"); i < running {
					f.change(fmt.Sprint(i), func(t *api.Task) { t.Status.State = api.TaskState_RUNNING })
				}
			}
		}
		assign(0, tasks/2)
		s := w.assignments()
		for first := true; len(w.has) < 2*tasks; first = false {
			w.apply(s)
			for i := range tasks {
				hasTask, hasSecret := w.has[fmt.Sprint("task ", i)] != "", w.has[fmt.Sprint("secret s-", i)] != ""
				if i < tasks/2 && !hasTask || i >= running && hasTask && !hasSecret {
					t.Fatalf("after message %s, it has task %d: %v, and its secret: %v", w.results, i, hasTask, hasSecret)
				}
			}
			if first {
				assign(tasks/2, tasks)
			}
		}
	})
}
