package lock

import (
	"os"
	"os/exec"
	"syscall"
)

// prepare makes a command end with ctl, and returns a function that sends it a signal once it has started. The signal also reaches the
// command's children, except at a terminal: in a process group of its own, the command could not read from that.
func prepare(cmd *exec.Cmd, isAtTerminal bool) (send func(os.Signal)) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: !isAtTerminal}
	return func(s os.Signal) {
		if number, ok := s.(syscall.Signal); ok && !isAtTerminal {
			syscall.Kill(-cmd.Process.Pid, number) //nolint:errcheck,gosec // it may have ended
			return
		}
		cmd.Process.Signal(s) //nolint:errcheck,gosec // as above
	}
}
