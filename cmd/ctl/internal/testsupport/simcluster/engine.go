package simcluster

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"holdfast/api"
	"holdfast/test/managertest"
)

const (
	tick = 500 * time.Millisecond // between two steps of an engine
	// backoff is the time between two attempts to connect. A new leader therefore acts before the engines are back, as a real one does.
	backoff = 3 * time.Second
)

// Engine is a simulated Docker Engine.
type Engine struct {
	Name   string
	CutOff bool // from the managers; its containers run on

	hasRestarted bool         // since its last session
	containers   []*Container // those of the tasks that it still has
	secrets      map[string]string
	firstPulls   map[string]time.Time // by image
}

// runEngine keeps an engine working and connected, until ctx ends.
func (c *Cluster) runEngine(ctx context.Context, e *Engine) {
	var session *managertest.Session
	var beatAt, retryAt time.Time
	period, gap := tick, time.Duration(0)
	if c.config.Unhurried {
		period, gap = tick-1733*time.Microsecond, 13*time.Microsecond
	}
	steps := time.NewTicker(period)
	defer steps.Stop()

	for ; ctx.Err() == nil; <-steps.C {
		cutOff := c.work(e)

		if session != nil && (cutOff || session.Err() != nil) {
			session.Close()
			session = nil
		}
		if session == nil && !cutOff && time.Now().After(retryAt) {
			retryAt = time.Now().Add(backoff)
			session = c.connect(e)
		}
		if session == nil {
			continue
		}

		var err error
		for _, r := range c.reports(e) {
			err = errors.Join(err, session.Report(r.TaskID, r.Status))
			if gap > 0 {
				time.Sleep(gap)
			}
		}
		if err == nil && !time.Now().Before(beatAt) {
			err = session.Heartbeat()
			beatAt = time.Now().Add(session.Period())
		}
		if err != nil {
			session.Close()
		}
	}
}

// connect returns a new session, or nil if the manager is away.
func (c *Cluster) connect(e *Engine) *managertest.Session {
	connect := c.Manager.Connect
	c.Locked(func() {
		if e.hasRestarted {
			connect = c.Manager.ConnectAfterRestart
		}
	})

	session, err := connect(e.Name, func(m *api.AssignmentsMessage) { c.assign(e, m) })
	if err == nil {
		c.Locked(func() { e.hasRestarted = false })
	}
	return session
}

func (c *Cluster) assign(e *Engine, m *api.AssignmentsMessage) {
	c.Lock()
	defer c.Unlock()

	// The tasks that a complete list lacks are removed, and the others are reported again.
	if m.Type == api.AssignmentsMessage_COMPLETE {
		for _, container := range e.containers {
			container.Desired, container.reported = api.TaskState_REMOVE, api.TaskState_NEW
		}
	}

	for _, change := range m.Changes {
		if s := change.Assignment.GetSecret(); s != nil && change.Action == api.AssignmentChange_UPDATE {
			e.secrets[s.ID] = string(s.Spec.Data)
		}
	}

	for _, change := range m.Changes {
		t := change.Assignment.GetTask()
		known := slices.IndexFunc(e.containers, func(container *Container) bool { return container.taskID == t.GetID() })
		switch {
		case t == nil:
		case known >= 0 && change.Action == api.AssignmentChange_REMOVE:
			e.containers[known].Desired = api.TaskState_REMOVE
		case known >= 0:
			e.containers[known].Desired = t.DesiredState
		case change.Action == api.AssignmentChange_UPDATE && t.Status.State <= api.TaskState_RUNNING:
			c.Containers = append(c.Containers, e.create(t))
		}
	}
}

func (e *Engine) create(t *api.Task) *Container {
	spec := t.Spec.GetContainer()
	if e.firstPulls[spec.Image].IsZero() {
		e.firstPulls[spec.Image] = time.Now()
	}

	c := &Container{
		Service: t.ServiceAnnotations.Name, Slot: strconv.FormatUint(t.Slot, 10), Node: e.Name,
		Image: spec.Image, Mounts: spec.Mounts, Env: spec.Env, HasCredentials: spec.PullOptions.GetRegistryAuth() != "",
		Desired: t.DesiredState, State: api.TaskState_PREPARING, Created: time.Now(),
		taskID: t.ID, pullBegan: e.firstPulls[spec.Image],
	}
	if t.Slot == 0 {
		c.Slot = e.Name
	}
	for _, ref := range spec.Secrets {
		c.Secret = e.secrets[ref.SecretID]
	}
	for _, m := range spec.Mounts {
		c.Volume = m.Source
	}

	e.containers = append(e.containers, c)
	return c
}

// work lets each container of an engine take one step, and reports whether the engine is cut off.
func (c *Cluster) work(e *Engine) (cutOff bool) {
	c.Lock()
	defer c.Unlock()

	e.containers = slices.DeleteFunc(e.containers, func(container *Container) bool {
		return container.hasEnded() && container.Desired == api.TaskState_REMOVE && container.reported == container.State
	})

	for _, container := range e.containers {
		if container.hasEnded() {
			continue
		}

		ran := container.Runs()
		container.step(c.config.Behavior(container), time.Now())
		switch {
		case !ran && container.Runs() && c.config.Started != nil:
			c.config.Started(container)
		case ran && !container.Runs() && c.config.Ended != nil:
			c.config.Ended(container)
		}
	}
	return e.CutOff
}

// reports returns the statuses that have changed.
func (c *Cluster) reports(e *Engine) (all []api.UpdateTaskStatusRequest_TaskStatusUpdate) {
	c.Lock()
	defer c.Unlock()

	for _, container := range e.containers {
		if container.reported != container.State {
			container.reported = container.State
			status := container.status()
			if c.config.Lifelike && !container.bootBegan.IsZero() {
				status.RuntimeStatus = &api.TaskStatus_Container{Container: &api.ContainerStatus{ContainerID: "4f2c1a9e7b3d"}}
			}
			all = append(all, api.UpdateTaskStatusRequest_TaskStatusUpdate{TaskID: container.taskID, Status: status})
		}
	}
	return all
}
