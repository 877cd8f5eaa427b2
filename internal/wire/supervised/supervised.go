// Package supervised is what ctl, the managers and the supervisor of a one-off command agree on.
//
// An engine cannot close a task's standard input, or report whether its log is complete. So ctl sets Label on the container, and the
// manager that sends the task to the engine adds a supervisor. That is the relay's program, mounted over the engine's init process. The
// engine therefore starts it with the image's entrypoint and the command as its arguments, in an image that needs no programs.
//
// In the mode Logged, the supervisor runs the command at once, and needs nobody. It counts the output on its way to the log, and ends the
// log with a Summary.
//
// In the mode Attached, the supervisor waits. The caller starts two execs: Join runs the command with the streams of that exec, and
// KeepAlive tells the supervisor that the caller is still there.
//
// The package is part of the relay, so it must import little.
package supervised

import "time"

// Label is the label of a container that asks for a supervisor. Its value is the mode.
const Label = "holdfast.one-off.streams"

// The modes.
const (
	Logged   = "logged"
	Attached = "attached"
)

const (
	// Path is where an engine mounts its init process, unless the container has another file there.
	Path = "/sbin/docker-init"
	// Variable is the environment variable that passes MODE:JOB-ID to the supervisor. The command does not inherit it.
	Variable = "HOLDFAST_SUPERVISOR"
	// Unavailable begins the reason why a manager has rejected a task for which it has no supervisor.
	Unavailable = "the supervisor is not available"
)

// The arguments with which an exec runs Path.
const (
	Join      = "join"        // gives the command the exec's own input, which is none or a terminal
	JoinInput = "join-framed" // is Join with an input that Frame has encoded
	KeepAlive = "keep-alive"  // takes each byte of its input as a sign of the caller
)

const (
	// Heartbeat is how often the caller sends a byte to KeepAlive.
	Heartbeat = 5 * time.Second
	// Patience is how long the supervisor waits for the next one, before it stops the command.
	Patience = time.Minute
)
