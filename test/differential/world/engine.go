package world

import (
	"cmp"
	"slices"
)

// engine is a Docker Engine. It works each task up to its desired state, also while it is cut off from the managers.
type engine struct {
	world      *world
	join       Step
	containers []*container
	away, off  bool // it cannot reach the managers; it does not run
	restarted  bool // it has had no session since it started
	connected  bool
}

// container is a task on an engine.
type container struct {
	Task
	image                          Image
	alive                          bool // it has a process
	stopping                       bool
	hasLock                        bool
	seemsToRun                     bool // an engine reports RUNNING before COMPLETE, even if the container never was healthy
	removed                        bool // the managers no longer list it
	pulledAt, startedAt, stoppedAt int
	reported                       State
	found                          State // the end that a restarted engine will discover
}

func (e *engine) leave() {
	e.away, e.connected = true, false
	e.world.managers.Disconnect(e.join.Name)
}

// halt ends the engine and its containers. Their stored states stay as they are.
func (e *engine) halt(end State) {
	e.leave()
	e.off, e.restarted = true, true
	for _, c := range e.containers {
		if c.alive {
			c.found = end
			e.end(c, c.State)
		}
	}
}

func (e *engine) tick() error {
	if e.off {
		return nil
	}
	if !e.away {
		e.receive()
	}
	if e.restarted {
		return nil
	}
	// A new session repeats all stored states. So a restarted engine reports RUNNING before it finds that the container is gone.
	if err := e.report(); err != nil {
		return err
	}
	for _, c := range e.containers {
		e.work(c)
	}
	e.containers = slices.DeleteFunc(e.containers, func(c *container) bool { return c.removed && !c.alive })
	return e.report()
}

// makeWay stops the containers that are no longer wanted because their successors were prepared in this tick.
func (e *engine) makeWay() error {
	isInTheWay := func(c *container) bool { return c.alive && !c.stopping && e.world.prepared[c.name()] }
	if !e.connected || !slices.ContainsFunc(e.containers, isInTheWay) {
		return nil
	}
	tasks, _ := e.world.managers.Assignments(e.join.Name)
	for _, c := range e.containers {
		if isInTheWay(c) && slices.ContainsFunc(tasks, func(t Task) bool { return t.ID == c.ID && t.Desired == Shutdown }) {
			c.Desired = Shutdown
			e.work(c)
		}
	}
	return e.report()
}

func (e *engine) receive() {
	var tasks []Task
	tasks, e.connected = e.world.managers.Assignments(e.join.Name)
	if !e.connected {
		e.world.managers.Connect(e.join, e.restarted)
		for _, c := range e.containers {
			c.reported = New
		}
		return
	}
	e.restarted = false
	for _, c := range e.containers {
		c.removed = true
	}
	for _, t := range tasks {
		if i := slices.IndexFunc(e.containers, func(c *container) bool { return c.ID == t.ID }); i >= 0 {
			e.containers[i].Desired, e.containers[i].removed = t.Desired, false
		} else {
			e.world.see(t) // it may be rejected and deleted before the tick ends
			e.containers = append(e.containers, &container{Task: t, image: e.world.images[t.Image], reported: t.State})
		}
	}
}

func (e *engine) report() error {
	for _, c := range e.containers {
		if !e.connected || c.removed || c.State == c.reported {
			continue
		}
		states := []State{c.State}
		if c.seemsToRun {
			states = []State{Running, c.State}
		}
		c.reported, c.seemsToRun = c.State, false
		for _, state := range states {
			if err := e.world.managers.Report(e.join.Name, c.ID, state); err != nil {
				return err
			}
		}
	}
	return nil
}

func (e *engine) work(c *container) {
	now := e.world.now
	switch {
	case c.State > Running:
	case c.found != New:
		c.State = c.found
	case c.Desired >= Shutdown || c.removed || c.stopping:
		if !c.stopping {
			c.stopping, c.stoppedAt = true, now+min(c.image.Stop, c.Grace)
		}
		if !c.alive || now >= c.stoppedAt {
			e.end(c, Shutdown)
		}
	case c.alive && c.image.Run > 0 && now >= c.startedAt+c.image.Run:
		e.exit(c, c.image.Exit == 0)
	case c.isUnhealthy(now): // the engine reports only the exit code, and not that it has sent SIGTERM
		e.exit(c, c.image.Graceful)
	case !e.lock(c):
		e.exit(c, false)
	default:
		e.advance(c)
	}
}

// advance brings a task towards RUNNING. The pull does not wait for the desired state RUNNING, so a held task can be rejected.
func (e *engine) advance(c *container) {
	now, p := e.world.now, e.world.periods[c.Service]
	if c.State < Preparing {
		c.State, c.pulledAt = Preparing, now+c.image.Pull
	}
	if c.State == Preparing && now >= c.pulledAt {
		c.State = Ready
		if c.image.Missing {
			c.State = Rejected
		} else if c.Desired == Ready {
			e.world.prepared[c.name()] = true
		}
	}
	if c.State == Ready && c.Desired >= Running {
		e.begin(c)
		e.world.homes[c.name()] = cmp.Or(e.world.homes[c.name()], c.Node)
		p.starts[c.slot()]++
		p.startedAt = append(p.startedAt, now-e.world.began)
	}
	passesCheck := !c.HealthCheck || c.works(now)
	if c.State == Starting && now >= c.startedAt+c.image.Health && passesCheck {
		c.State = Running
	}
}

func (e *engine) exit(c *container, withZero bool) {
	if withZero {
		c.seemsToRun = c.State == Starting
		e.end(c, Complete)
	} else {
		e.end(c, Failed)
	}
}

func (e *engine) end(c *container, state State) {
	if p := e.world.periods[c.Service]; c.alive {
		p.endedAt = append(p.endedAt, e.world.now-e.world.began)
	}
	c.State, c.alive = state, false
}
