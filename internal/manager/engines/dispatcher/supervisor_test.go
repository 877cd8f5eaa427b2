package dispatcher_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/internal/wire/supervised"
)

func TestSupervisorIsSent(t *testing.T) {
	for name, c := range map[string]struct {
		state               api.TaskState
		lacksProgram        bool
		hasTask, hasProgram bool
	}{
		"a new task":                    {api.TaskState_ASSIGNED, false, true, true},
		"a task that has its own copy":  {api.TaskState_RUNNING, false, true, false},
		"a node without a program":      {api.TaskState_ASSIGNED, true, false, false},
		"a running task on such a node": {api.TaskState_RUNNING, true, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				f.lacksSupervisor = c.lacksProgram
				w := f.join("n")
				w.begin()
				go w.beat()
				f.assign("t", "n")
				f.change("t", func(t *api.Task) {
					t.Spec.GetContainer().Labels, t.Status.State = map[string]string{supervised.Label: supervised.Logged}, c.state
				})

				m, err := w.assignments().Recv()
				if err != nil {
					t.Fatal(err)
				}
				var hasTask, hasProgram bool
				for _, change := range m.Changes {
					isProgram := string(change.Assignment.GetConfig().GetSpec().Data) == "program"
					hasProgram = hasProgram || (isProgram && !hasTask)
					if sent := change.Assignment.GetTask(); sent != nil {
						files := sent.Spec.GetContainer().Configs
						hasTask = sent.Spec.GetContainer().Init.GetValue() && files[len(files)-1].GetFile().Name == supervised.Path
					}
				}
				if hasTask != c.hasTask || hasProgram != c.hasProgram {
					t.Errorf("the engine gets %v", m)
				}

				time.Sleep(time.Second)
				stored := f.task("t")
				if stored.Spec.GetContainer().Init != nil || strings.HasPrefix(stored.Status.Err, supervised.Unavailable) == c.hasTask {
					t.Errorf("the stored task is %v", stored)
				}
			})
		})
	}
}
