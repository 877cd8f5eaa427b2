package dispatcher

import (
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/secretenv"
	"holdfast/manager/state/store"
)

// This file puts the values of secrets into the variables of the tasks that are sent to engines. Two rules must hold even if a secret was
// removed, which is allowed once only old tasks use it:
//
//   - A task never starts without its variable.
//   - A task that has started is never rejected, although each new session sends it again.
//
// The stored state of a task may lag behind, so only the engine knows which of the two applies. It expands the templates of a task once,
// when it first sees that task. So a task that may still start is sent with a template that cannot be expanded. The engine rejects the task
// if it is new, and otherwise keeps the value that it has.

// unavailable is the name of a function that engines do not have.
const unavailable = "holdfastSecretIsUnavailable"

// withSecretValues returns a task as its engine gets it. It does not change t, which shares its spec with the stored task.
func withSecretValues(tx store.ReadTx, t *api.Task) *api.Task {
	variables := secretenv.Of(t.Spec.GetContainer())
	if len(variables) == 0 {
		return t
	}

	c := t.Spec.GetContainer().Copy()
	env, err := expand(tx, c)

	// An engine that restarts expands the tasks on its disk again. It needs that to read their logs, and to remove their containers.
	switch {
	case err != nil && mayBeCreated(t):
		env = replaceValues(c.Env, variables, "{{"+unavailable+"}}")
	case err != nil, task.Ended(t) && !mayBeCreated(t):
		env = replaceValues(c.Env, variables, "")
	}
	c.Env = env

	out := *t
	out.Spec.Runtime = &api.TaskSpec_Container{Container: c}
	return &out
}

func expand(tx store.ReadTx, c *api.ContainerSpec) ([]string, error) {
	return secretenv.Expand(c, func(id string) *api.Secret { return store.Secrets.Get(tx, id) })
}

// mayBeCreated reports whether an engine may still create the container of a task. That includes a task that only a manager has ended.
func mayBeCreated(t *api.Task) bool {
	state := t.Status.State
	mayBeEndedByManager := state == api.TaskState_REJECTED || state == api.TaskState_ORPHANED
	return task.Wanted(t) && (state < api.TaskState_STARTING || mayBeEndedByManager)
}

func replaceValues(env []string, variables []secretenv.Variable, value string) []string {
	env = slices.Clone(env)
	for _, v := range variables {
		env[v.Index] = v.Name + "=" + value
	}
	return env
}

// explainUnavailable returns the status to record for a report. It replaces the engine's complaint about the template with its cause.
func explainUnavailable(tx store.ReadTx, t *api.Task, reported *api.TaskStatus) *api.TaskStatus {
	if !strings.Contains(reported.Err, unavailable) {
		return reported
	}

	explained := reported.Copy()
	explained.Err = "the secret of a variable was not available"
	if _, err := expand(tx, t.Spec.GetContainer()); err != nil {
		explained.Err = err.Error()
	}
	return explained
}
