package settings

import (
	"net"
	"os"
	"path/filepath"
	"strconv"
	"time"
)

// socketName is short because the path of a socket is limited to 107 bytes.
const socketName = "control.sock"

// DevDir returns the state directory of managerd dev, where ctl looks for the control socket: $XDG_STATE_HOME/holdfast/dev, or
// ~/.local/state/holdfast/dev. It returns "" if neither variable is set. get looks up an environment variable.
func DevDir(get func(name string) string) string {
	state := get("XDG_STATE_HOME")
	if state == "" {
		home := get("HOME")
		if home == "" {
			return ""
		}
		state = filepath.Join(home, ".local", "state")
	}
	return filepath.Join(state, "holdfast", "dev")
}

// DevSocket returns the path of the control socket for a state folder.
func DevSocket(folder string) string { return filepath.Join(folder, socketName) }

// MaxDevManagers is the largest value of managerd dev --managers.
const MaxDevManagers = 7

// DevCluster is the directory of managerd dev with several managers.
type DevCluster string

// DevClusterBeside returns the default directory for several managers, given the result of DevDir.
func DevClusterBeside(devDir string) DevCluster { return DevCluster(devDir + "-cluster") }

// ManagerDir returns the directory of a manager. The first has the number 1.
func (c DevCluster) ManagerDir(number int) string {
	return filepath.Join(string(c), "m"+strconv.Itoa(number))
}

// Managers returns the highest number of a manager that has a directory, or 0.
func (c DevCluster) Managers() int {
	number := MaxDevManagers
	for number > 0 && !exists(c.ManagerDir(number)) {
		number--
	}
	return number
}

// Sockets returns the addresses of the managers' control sockets.
func (c DevCluster) Sockets() (all []string) {
	for i := range c.Managers() {
		all = append(all, "unix://"+DevSocket(c.ManagerDir(i+1)))
	}
	return all
}

// ParentSocket returns the path of a socket that accepts connections while managerd dev runs, even if all its managers were killed.
func (c DevCluster) ParentSocket() string { return filepath.Join(string(c), "parent.sock") }

// IsRunning reports whether managerd dev runs in the directory.
func (c DevCluster) IsRunning() bool { return accepts(c.ParentSocket()) }

// DevSockets returns the addresses at which ctl finds the user's own managerd dev, or nil. If a single manager runs beside several, it
// takes precedence. get looks up an environment variable.
func DevSockets(get func(name string) string) []string {
	dir := DevDir(get)
	if !filepath.IsAbs(dir) {
		return nil
	}

	single, several := DevSocket(dir), DevClusterBeside(dir)
	switch {
	case several.IsRunning() && !accepts(single):
		return several.Sockets()
	case exists(single):
		return []string{"unix://" + single}
	}
	return nil
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func accepts(socket string) bool {
	if !exists(socket) {
		return false
	}
	conn, err := net.DialTimeout("unix", socket, time.Second)
	return err == nil && conn.Close() == nil
}
