//go:build !linux

package lock

import (
	"os"
	"os/exec"
)

// processes is only the command itself, because its children cannot be found on this system.
type processes struct{ cmd *exec.Cmd }

func start(cmd *exec.Cmd) (p processes, stop func(), err error) {
	return processes{cmd}, func() {}, cmd.Start()
}

func (p processes) send(s os.Signal) {
	p.cmd.Process.Signal(s) //nolint:errcheck,gosec // it may have ended, and Windows can only kill
}

func (processes) areLeft() bool { return false }

func isFromKeyboard(os.Signal) bool { return false }
