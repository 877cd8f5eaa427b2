package dispatcher_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/manager/state/store"
)

const storedVariable = `PASSWORD={{secret "s"}}`

// assignWithVariable gives the node n the task t, whose secret is also a variable.
func (f *fixture) assignWithVariable(state api.TaskState, isSecretRemoved bool) {
	f.assign("t", "n")
	f.change("t", func(t *api.Task) { t.Spec.GetContainer().Env, t.Status.State = []string{storedVariable}, state })
	if isSecretRemoved {
		f.update(func(tx *store.Tx) error {
			_, err := store.Secrets.Delete(tx, "s-t")
			return err
		})
	}
}

// sentVariable returns the variable of the task t in the first message of a session.
func (w *worker) sentVariable() string {
	w.f.t.Helper()
	m, err := w.assignments().Recv()
	if err != nil {
		w.f.t.Fatal(err)
	}
	for _, c := range m.Changes {
		if t := c.Assignment.GetTask(); t != nil {
			return t.Spec.GetContainer().Env[0]
		}
	}
	return "no task"
}

func TestSecretVariableIsSent(t *testing.T) {
	for name, c := range map[string]struct {
		state           api.TaskState
		isSecretRemoved bool
		want            string
	}{
		"a new task":                        {api.TaskState_ASSIGNED, false, "PASSWORD=data of t"},
		"a running task":                    {api.TaskState_RUNNING, false, "PASSWORD=data of t"},
		"a task that has ended":             {api.TaskState_FAILED, false, "PASSWORD="},
		"a new task without its secret":     {api.TaskState_ASSIGNED, true, "PASSWORD={{holdfastSecretIsUnavailable}}"},
		"a running task without its secret": {api.TaskState_RUNNING, true, "PASSWORD="}, // the engine keeps what it has
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				w := f.join("n")
				w.begin()
				go w.beat()
				f.assignWithVariable(c.state, c.isSecretRemoved)

				if got := w.sentVariable(); got != c.want {
					t.Errorf("the engine gets %q, want %q", got, c.want)
				}
				time.Sleep(time.Second)
				if stored := f.task("t"); stored.Spec.GetContainer().Env[0] != storedVariable || stored.Status.State != c.state {
					t.Errorf("the stored task is %v", stored)
				}
			})
		})
	}
}

func TestRejectionNamesTheRemovedSecret(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		w := f.join("n")
		w.begin()
		go w.beat()
		f.assignWithVariable(api.TaskState_ASSIGNED, true)

		complaint := `expanding env failed: expanding env "` + w.sentVariable() + `": function not defined`
		w.send("t", &api.TaskStatus{State: api.TaskState_REJECTED, Err: complaint})
		time.Sleep(time.Second)

		if s := f.task("t").Status; s.State != api.TaskState_REJECTED || !strings.HasSuffix(s.Err, "of the variable PASSWORD was removed") {
			t.Errorf("its status is %v", s)
		}
	})
}
