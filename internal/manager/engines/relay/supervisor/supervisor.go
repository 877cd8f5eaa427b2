// Package supervisor is the first process in the container of a one-off command. Package supervised describes its modes.
//
//	if os.Args[0] == supervised.Path {
//		os.Exit(supervisor.Run(os.Args[1:]))
//	}
//
// Like the init process that it replaces, it passes signals on, reaps orphans, and exits with the command's code. It has no more rights
// than the command. The package is part of the relay, so it must import little.
package supervisor

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"

	"holdfast/internal/wire/supervised"
)

// The exit codes are those of docker run.
const (
	exitFailed     = 125 // the supervisor has failed, or has lost its caller
	exitNotStarted = 126
	exitNotFound   = 127
	exitSignal     = 128 // plus the number of the signal
)

// Run runs the supervisor, or one of the execs that talk to it. It returns the exit code.
func Run(args []string) int {
	mode, jobID, _ := strings.Cut(os.Getenv(supervised.Variable), ":")
	if err := os.Unsetenv(supervised.Variable); err != nil {
		return fail(err)
	}

	isInit := len(args) > 1 && args[0] == "--"
	switch verb := strings.Join(args, " "); {
	case isInit && mode == supervised.Logged:
		return runLogged(jobID, args[1:])
	case isInit && mode == supervised.Attached:
		return awaitCaller(jobID)
	case verb == supervised.Join, verb == supervised.JoinInput:
		return join(jobID, verb == supervised.JoinInput)
	case verb == supervised.KeepAlive:
		return keepAlive()
	}
	return fail(errors.New("this program supervises a one-off command, and is started by the engine"))
}

func fail(err error) int {
	fmt.Fprintln(os.Stderr, "error:", err)
	return exitFailed
}

// catchSignals keeps all signals from ending this process. Unlike ignoring them, that is not inherited.
func catchSignals() <-chan os.Signal {
	const backlog = 256 // Go's runtime sends itself many
	signals := make(chan os.Signal, backlog)
	signal.Notify(signals)
	return signals
}

// isForCommand reports whether a signal was sent to the container, rather than caused by the supervisor itself.
func isForCommand(s os.Signal) bool {
	return s != syscall.SIGCHLD && s != syscall.SIGURG && s != syscall.SIGPIPE
}

// run runs a command to its end, and returns its exit code. It passes some signals on.
func run(command []string, stdin *os.File, signals <-chan os.Signal) int {
	process, err := start(command, stdin)
	if err != nil {
		fail(err)
		if errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
			return exitNotFound
		}
		return exitNotStarted
	}

	go func() {
		for s := range signals {
			if isForCommand(s) {
				process.Signal(s) //nolint:errcheck,gosec // the command may have ended
			}
		}
	}()

	// Wait for any child, because the first process inherits the orphans.
	for {
		var status syscall.WaitStatus
		switch pid, err := syscall.Wait4(-1, &status, 0, nil); {
		case err != nil && !errors.Is(err, syscall.EINTR):
			return fail(err)
		case pid != process.Pid:
		case status.Signaled():
			return exitSignal + int(status.Signal())
		default:
			return status.ExitStatus()
		}
	}
}

func start(command []string, stdin *os.File) (*os.Process, error) {
	path, err := exec.LookPath(command[0])
	if err != nil && !errors.Is(err, exec.ErrDot) { // the image decides what PATH contains
		return nil, err
	}
	return os.StartProcess(path, command, &os.ProcAttr{Files: []*os.File{stdin, os.Stdout, os.Stderr}})
}
