package settings

import "path/filepath"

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
