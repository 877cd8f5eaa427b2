package dispatcher

import (
	"errors"
	"fmt"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/wire/supervised"
	"holdfast/manager/state/store"
)

// This file adds the supervisor to the tasks of one-off commands; see package supervised. Its program is too large for the store, so it is
// a config that exists only in the assignments.

// supervisorID is the ID of that config. No stored object has such an ID.
const supervisorID = "holdfast-supervisor"

// SupervisorFunc returns the supervisor's program for a node.
type SupervisorFunc func(*api.Node) ([]byte, error)

// supervisor is the program for one worker.
type supervisor struct {
	load    SupervisorFunc // may be nil
	program []byte         // nil unless it is about to be sent
}

func supervisedMode(t *api.Task) string { return t.Spec.GetContainer().GetLabels()[supervised.Label] }

// addSupervisor notes that a task needs the program. A container that has started has its own copy.
func (a *assigned) addSupervisor(tx store.ReadTx, t *api.Task, s *sentTask) (err error) {
	if supervisedMode(t) == "" || task.Running(t) {
		return nil
	}

	_, isSent := a.configs[supervisorID]
	switch {
	case isSent || a.supervisor.program != nil:
	case a.supervisor.load == nil:
		err = errors.New("this manager has no relay")
	default:
		a.supervisor.program, err = a.supervisor.load(store.Nodes.Get(tx, a.node))
	}
	if err != nil {
		return fmt.Errorf("%s: %w", supervised.Unavailable, err)
	}

	s.configs = append(s.configs, supervisorID)
	return nil
}

// config returns a config that the worker does not have yet.
func (a *assigned) config(tx store.ReadTx, id string) *api.Config {
	if id != supervisorID {
		return store.Configs.Get(tx, id)
	}
	c := &api.Config{ID: id, Spec: api.ConfigSpec{Data: a.supervisor.program}}
	a.supervisor.program = nil
	return c
}

// withSupervisor returns a task as its engine gets it. It does not change t, which shares its spec with the stored task.
func withSupervisor(t *api.Task) *api.Task {
	mode := supervisedMode(t)
	if mode == "" {
		return t
	}

	c := t.Spec.GetContainer().Copy()
	c.Init = &types.BoolValue{Value: true}
	c.Env = append(c.Env, supervised.Variable+"="+mode+":"+t.ServiceID)
	file := &api.FileTarget{Name: supervised.Path, UID: "0", GID: "0", Mode: 0o555}
	c.Configs = append(c.Configs, &api.ConfigReference{
		ConfigID: supervisorID, ConfigName: supervisorID, Target: &api.ConfigReference_File{File: file},
	})

	out := *t
	out.Spec.Runtime = &api.TaskSpec_Container{Container: c}
	return &out
}
