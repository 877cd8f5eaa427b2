//go:build !linux

package lock

import (
	"os"
	"os/exec"
)

// RunKeeper does nothing, because the children of a command cannot be found on this system.
func RunKeeper() {}

func start(cmd *exec.Cmd) (group, error) { return startAlone(cmd) }

func isFromKeyboard(os.Signal) bool { return false }
