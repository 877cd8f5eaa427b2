//go:build !linux

package lock

import (
	"os"
	"os/exec"
)

// prepare returns a function that sends a command a signal once it has started.
func prepare(cmd *exec.Cmd, _ bool) (send func(os.Signal)) {
	return func(s os.Signal) {
		cmd.Process.Signal(s) //nolint:errcheck,gosec // it may have ended, and Windows can only kill
	}
}
