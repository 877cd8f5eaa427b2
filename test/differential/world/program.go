package world

import "slices"

// Image says how the containers of an image behave. Times are in seconds. The zero value starts and stops at once, and runs for ever.
type Image struct {
	Pull    int  // the time in PREPARING
	Missing bool // the pull fails, so the task is rejected
	Health  int  // the time in STARTING
	Run     int  // the time from the start to the exit, or 0 for never
	Exit    int  // the exit code
	Stop    int  // the time from SIGTERM to the exit; the grace period limits it

	// The managers learn of the following only from a health check, or from an exit.
	Boot        int  // the time from the start until the program serves
	NeverServes bool // it runs, but does not work
	Hangs       int  // the time from the start until it stops serving, or 0 for never
	Graceful    bool // it exits with 0 on SIGTERM
	Locks       bool // it locks its volume once it has booted, and exits with 1 if another container has that lock
	FailsOnce   bool // the first container of the image exits with 1 after a second
}

// The health check of a task that has one, in seconds.
const (
	CheckInterval    = 2
	CheckRetries     = 3
	CheckStartPeriod = 15
)

// bootedAt returns when the program of a container has booted.
func (c *container) bootedAt() int { return c.startedAt + max(c.image.Boot, c.image.Health) }

// works reports whether the program of a container answers its users.
func (c *container) works(now int) bool {
	hasHung := c.image.Hangs > 0 && now >= c.startedAt+c.image.Hangs
	return c.alive && !c.stopping && now >= c.bootedAt() && !c.image.NeverServes && !hasHung
}

// serves reports whether users reach a container that works. Engines send them only to tasks that are running.
func (c *container) serves(now int) bool { return c.State == Running && c.works(now) }

// keepsServing reports whether a container serves, and will do so for ever.
func (c *container) keepsServing(now int) bool {
	return c.serves(now) && c.image.Run == 0 && c.image.Hangs == 0
}

// isUnhealthy reports whether the health check of a container has failed so often that its engine stops it.
func (c *container) isUnhealthy(now int) bool {
	const untilVerdict = CheckInterval * CheckRetries
	switch {
	case !c.HealthCheck || !c.alive:
		return false
	case c.State == Starting:
		return now >= c.startedAt+CheckStartPeriod+untilVerdict
	}
	return c.image.Hangs > 0 && now >= c.startedAt+c.image.Hangs+untilVerdict
}

// begin starts the program of a container.
func (e *engine) begin(c *container) {
	c.State, c.alive, c.startedAt = Starting, true, e.world.now
	if c.image.FailsOnce && !e.world.hasStarted[c.Image] {
		c.image.Run, c.image.Exit, c.image.NeverServes = 1, 1, true
	}
	e.world.hasStarted[c.Image] = true
}

// lock lets a program that has booted lock its volume. It reports whether the program can go on.
func (e *engine) lock(c *container) bool {
	if !c.image.Locks || c.Volume == "" || !c.alive || c.hasLock || e.world.now < c.bootedAt() {
		return true
	}
	holdsLock := func(other *container) bool { return other.alive && other.hasLock && other.Volume == c.Volume }
	c.hasLock = !slices.ContainsFunc(e.containers, holdsLock)
	return c.hasLock
}
