package week

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/test/managertest"
)

const (
	tick      = 500 * time.Millisecond
	heartbeat = 5 * time.Second
)

// The tag of an image ends with its behavior.
const (
	good       = "good"
	crashes    = "crash"           // after two seconds
	unhealthy  = "unhealthy-crash" // without ever running
	crashLate  = "late"            // after 40 seconds
	crashOnce  = "once"            // only its first container, after twelve seconds
	stumbles   = "stumble"         // only its first container, after two seconds
	breaks     = "broken"          // a migration, after ten seconds
	needsDB    = "needs-db"        // it crashes after two seconds while no good database runs
	impossible = "nowhere"         // it is deployed with a constraint that no node meets
	boots      = "boot"            // it is starting for 15 seconds, and then stays up
	falters    = "falter"          // it crashes after eight seconds, just after the monitor period
	works      = "work"            // it completes after 20 seconds
)

func is(image, behavior string) bool { return strings.HasSuffix(image, behavior) }

// container is what an engine has made of a task.
type container struct {
	service, slot, node, image, secret, volume string
	mounts                                     []*api.Mount

	desired, state, reported api.TaskState
	started, ended           time.Time
}

func (c *container) runs() bool { return c.state == api.TaskState_RUNNING }

func (c *container) mayStart() bool {
	return c.state == api.TaskState_READY && c.desired >= api.TaskState_RUNNING
}

// engine is a simulated Docker Engine. world.mu guards it.
type engine struct {
	name    string
	cutOff  bool      // from the managers; its containers run on
	lostAt  time.Time // when it was last cut off
	drained bool
	tasks   map[string]*container
	secrets map[string]string
}

// runEngine keeps an engine working and connected, until the test ends.
func (w *world) runEngine(ctx context.Context, e *engine) {
	var session *managertest.Session
	var beaten, retryAt time.Time
	for ; ctx.Err() == nil; time.Sleep(tick) {
		cutOff := w.work(e)
		if session != nil && (cutOff || session.Err() != nil) {
			session.Close()
			session = nil
		}
		if session == nil && !cutOff && time.Now().After(retryAt) {
			retryAt = time.Now().Add(3 * time.Second) // real engines back off, so a new leader acts before they are back
			session, _ = w.manager.Connect(e.name, func(m *api.AssignmentsMessage) { w.assign(e, m) })
		}
		if session == nil {
			continue
		}
		var err error
		for id, status := range w.reports(e) {
			err = errors.Join(err, session.Report(id, status))
		}
		if time.Since(beaten) >= heartbeat {
			beaten, err = time.Now(), errors.Join(err, session.Heartbeat())
		}
		if err != nil {
			session.Close()
		}
	}
}

func (w *world) assign(e *engine, m *api.AssignmentsMessage) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if m.Type == api.AssignmentsMessage_COMPLETE { // tasks that it lacks are removed, and the others are reported again
		for _, c := range e.tasks {
			c.desired, c.reported = api.TaskState_REMOVE, 0
		}
	}
	for _, change := range m.Changes {
		if s := change.Assignment.GetSecret(); s != nil && change.Action == api.AssignmentChange_UPDATE {
			e.secrets[s.ID] = string(s.Spec.Data)
		}
	}
	for _, change := range m.Changes {
		t := change.Assignment.GetTask()
		switch c := e.tasks[t.GetID()]; {
		case t == nil:
		case c != nil && change.Action == api.AssignmentChange_REMOVE:
			c.desired = api.TaskState_REMOVE
		case c != nil:
			c.desired = t.DesiredState
		case change.Action == api.AssignmentChange_UPDATE && t.Status.State <= api.TaskState_RUNNING:
			e.tasks[t.ID] = e.create(t)
		}
	}
}

func (e *engine) create(t *api.Task) *container {
	spec := t.Spec.GetContainer()
	c := &container{
		service: t.ServiceAnnotations.Name, slot: fmt.Sprint(t.Slot), node: e.name, image: spec.Image, mounts: spec.Mounts,
		desired: t.DesiredState, state: api.TaskState_READY,
	}
	if t.Slot == 0 {
		c.slot = e.name
	}
	for _, ref := range spec.Secrets {
		c.secret = e.secrets[ref.SecretID]
	}
	for _, m := range spec.Mounts {
		c.volume = m.Source
	}
	return c
}

// work lets each container take one step, and reports whether the engine is cut off.
func (w *world) work(e *engine) (cutOff bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	for id, c := range e.tasks {
		was, age := c.state, now.Sub(c.started)
		switch {
		case c.state > api.TaskState_RUNNING && c.desired == api.TaskState_REMOVE && c.reported == c.state:
			delete(e.tasks, id)
		case c.state > api.TaskState_RUNNING:
		case c.desired > api.TaskState_COMPLETE:
			c.state = api.TaskState_SHUTDOWN
		case c.mayStart() && is(c.image, unhealthy):
			c.state = api.TaskState_FAILED
		case c.mayStart() && is(c.image, boots):
			c.state, c.started = api.TaskState_STARTING, now
		case c.state == api.TaskState_STARTING && age < 15*time.Second:
		case c.state == api.TaskState_STARTING, c.mayStart():
			c.state, c.started = api.TaskState_RUNNING, now
			w.containers = append(w.containers, c)
			w.started(c)
		case !c.runs():
		case w.crashesAt(c, age):
			c.state = api.TaskState_FAILED
		case is(c.image, works) && age >= 20*time.Second:
			c.state = api.TaskState_COMPLETE
		}
		if was == api.TaskState_RUNNING && !c.runs() {
			c.ended = now
			w.ended(c)
		}
	}
	return e.cutOff
}

// crashesAt reports whether a container crashes once it has run for some time.
func (w *world) crashesAt(c *container, age time.Duration) bool {
	switch {
	case is(c.image, crashLate):
		return age >= 40*time.Second
	case is(c.image, crashOnce):
		return age >= 12*time.Second && w.firstWith(c.image) == c
	case is(c.image, stumbles):
		return age >= 2*time.Second && w.firstWith(c.image) == c
	case is(c.image, falters):
		return age >= 8*time.Second
	case is(c.image, breaks):
		return age >= 10*time.Second
	case is(c.image, needsDB):
		return age >= 2*time.Second && !slices.ContainsFunc(w.running("shop_db"), isGood)
	}
	return age >= 2*time.Second && is(c.image, crashes)
}

func (w *world) firstWith(image string) *container {
	return w.containers[slices.IndexFunc(w.containers, func(c *container) bool { return c.image == image })]
}

// reports returns the statuses that have changed, by the IDs of their tasks.
func (w *world) reports(e *engine) map[string]*api.TaskStatus {
	w.mu.Lock()
	defer w.mu.Unlock()
	all := map[string]*api.TaskStatus{}
	for id, c := range e.tasks {
		if c.reported == c.state {
			continue
		}
		c.reported, all[id] = c.state, &api.TaskStatus{State: c.state}
		if c.state == api.TaskState_FAILED {
			all[id].Err = "task: non-zero exit (1)"
		}
	}
	return all
}
