package lock

import (
	"os"
	"os/exec"
	"syscall"

	"holdfast/internal/cli"
)

// exitSignal plus the number of a signal is the exit code that shells report for it.
const exitSignal = 128

// group is a command that has started, with those of its children that this system can find.
type group interface {
	// wait returns when the command itself has ended.
	wait() exit
	// send sends a signal to all processes.
	send(os.Signal)
	// left names the processes that still run after the command has ended.
	left() []string
	// release lets those processes run on by themselves.
	release()
}

// exit is how a command has ended.
type exit struct {
	code   int
	signal syscall.Signal // or 0
}

func exitOf(status syscall.WaitStatus) exit {
	if status.Signaled() {
		return exit{signal: status.Signal()}
	}
	return exit{code: status.ExitStatus()}
}

// asError returns the error with which ctl exits as the command has.
func (e exit) asError() error {
	switch {
	case e.signal != 0:
		return cli.Exited(exitSignal + int(e.signal))
	case e.code != 0:
		return cli.Exited(e.code)
	}
	return nil
}

// alone is a command whose children cannot be found.
type alone struct{ cmd *exec.Cmd }

func startAlone(cmd *exec.Cmd) (group, error) { return alone{cmd}, cmd.Start() }

func (a alone) wait() exit {
	if err := a.cmd.Wait(); err != nil && a.cmd.ProcessState == nil {
		return exit{code: 1}
	}

	status, _ := a.cmd.ProcessState.Sys().(syscall.WaitStatus)
	return exitOf(status)
}

func (a alone) send(s os.Signal) {
	a.cmd.Process.Signal(s) //nolint:errcheck,gosec // it may have ended, and Windows can only kill
}

func (alone) left() []string { return nil }

func (alone) release() {}
