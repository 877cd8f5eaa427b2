package simcluster

import (
	"cmp"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
)

// Behavior is what a container does. With the zero value, it starts at once, and runs until it is stopped.
type Behavior struct {
	Pull       time.Duration // how long a node takes to get the image for the first time
	IsRejected bool          // the pull fails

	Boot        time.Duration // how long it is starting
	IsUnhealthy bool          // it then fails without ever running

	Exit     api.TaskState // FAILED or COMPLETE, if it ends by itself
	Lifetime time.Duration // how long it runs before that

	Error string // what the engine reports if it fails; by default, the exit code 1

	Shutdown time.Duration // how long it takes to stop
}

// Container is what an engine has made of a task.
type Container struct {
	Service, Slot, Node string
	Image               string
	Secret              string // the content of its last secret
	Volume              string // the source of its last mount
	Mounts              []*api.Mount
	Env                 []string
	HasCredentials      bool

	Desired, State          api.TaskState
	Created, Started, Ended time.Time // Started is zero unless it has run
	// IsKilled makes it fail in its next step, through no fault of its program.
	IsKilled bool

	taskID, failure                 string
	reported                        api.TaskState
	pullBegan, bootBegan, stopBegan time.Time
}

// Runs reports whether the container is running and healthy.
func (c *Container) Runs() bool { return c.State == api.TaskState_RUNNING }

func (c *Container) hasEnded() bool { return c.State > api.TaskState_RUNNING }

// losePower kills a container that has been started.
func (c *Container) losePower() {
	if c.State == api.TaskState_STARTING || c.Runs() {
		c.IsKilled = true
	}
}

// step takes a container that has not ended as far as it gets now.
func (c *Container) step(b Behavior, now time.Time) {
	switch {
	case c.IsKilled:
		c.State = api.TaskState_FAILED
	case c.Desired > api.TaskState_COMPLETE || !c.stopBegan.IsZero():
		c.stop(b, now)
	case !c.Runs():
		c.start(b, now)
	case b.Exit != api.TaskState_NEW && now.Sub(c.Started) >= b.Lifetime:
		c.State = b.Exit
	}

	if c.hasEnded() {
		c.Ended, c.failure = now, b.Error
	}
}

func (c *Container) stop(b Behavior, now time.Time) {
	if c.stopBegan.IsZero() {
		c.stopBegan = now
	}
	if !c.Runs() || now.Sub(c.stopBegan) >= b.Shutdown {
		c.State = api.TaskState_SHUTDOWN
	}
}

func (c *Container) start(b Behavior, now time.Time) {
	if c.State == api.TaskState_PREPARING && now.Sub(c.pullBegan) >= b.Pull {
		c.State = api.TaskState_READY
		if b.IsRejected {
			c.State = api.TaskState_REJECTED
		}
	}

	if c.State == api.TaskState_READY && c.Desired >= api.TaskState_RUNNING {
		c.State, c.bootBegan = api.TaskState_STARTING, now
	}

	switch {
	case c.State != api.TaskState_STARTING || now.Sub(c.bootBegan) < b.Boot:
	case b.IsUnhealthy:
		c.State = api.TaskState_FAILED
	default:
		c.State, c.Started = api.TaskState_RUNNING, now
	}
}

// status returns what an engine reports about the container.
func (c *Container) status() *api.TaskStatus {
	switch c.State {
	case api.TaskState_RUNNING:
		return &api.TaskStatus{State: c.State, Timestamp: timestamp(c.Started)}
	case api.TaskState_COMPLETE:
		return &api.TaskStatus{State: c.State, Timestamp: timestamp(c.Ended)}
	case api.TaskState_FAILED:
		return &api.TaskStatus{State: c.State, Err: cmp.Or(c.failure, "task: non-zero exit (1)")}
	case api.TaskState_REJECTED:
		return &api.TaskStatus{State: c.State, Err: "No such image: " + c.Image}
	default:
		return &api.TaskStatus{State: c.State}
	}
}

func timestamp(t time.Time) *types.Timestamp {
	stamp, _ := types.TimestampProto(t) // the simulated time is in its range
	return stamp
}
