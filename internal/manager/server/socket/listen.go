package socket

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"holdfast/errkind"
)

// Listen listens on a unix socket that only this user can open. It replaces a socket that no process serves.
func Listen(path string) (net.Listener, error) {
	return listen("--listen-control-api", path, 0o600, -1)
}

// CheckPath fails if a path is too long for Listen, or for the clients of the socket.
func CheckPath(path string) error {
	const (
		maxPath = 107                              // the limit of Linux
		maxDir  = maxPath - len("/.s4294967295/s") // listen first creates the socket in a temporary directory
	)
	if len(path) > maxPath || len(filepath.Dir(path)) > maxDir {
		return errkind.New(errkind.Invalid, "%s is too long for a Unix socket: the path may have %d bytes, and its directory %d",
			path, maxPath, maxDir)
	}
	return nil
}

// ListenShared is like Listen, but a group can open the socket, too: the one with a name or an ID, or else that of this process. Errors name the flag.
func ListenShared(flag, path, group string) (net.Listener, error) {
	if found, err := user.LookupGroup(group); err == nil {
		group = found.Gid
	}
	gid, err := strconv.Atoi(cmp.Or(group, strconv.Itoa(os.Getegid())))
	if err != nil {
		return nil, errkind.Field(flag, "there is no group %q for the socket", group).WithHint("create it with: groupadd %s", group)
	}
	return listen(flag, path, 0o660, gid)
}

func listen(flag, path string, mode fs.FileMode, gid int) (net.Listener, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o711); err != nil { // a group may have to reach another socket there
		return nil, fmt.Errorf("%s: cannot create the socket %s: %w", flag, path, err)
	}
	if info, err := os.Lstat(path); err == nil {
		// Connecting to a file of another kind fails in the same way as connecting to a socket that no process
		// serves.
		if info.Mode().Type() != fs.ModeSocket {
			return nil, errkind.Field(flag, "%s exists and is not a socket", path).
				WithHint("choose a path that does not exist yet")
		}
		conn, err := net.DialTimeout("unix", path, time.Second)
		if err == nil {
			conn.Close() //nolint:errcheck,gosec // nothing was sent
			return nil, errkind.Field(flag, "another process is listening on unix://%s", path)
		}
		if !errors.Is(err, unix.ECONNREFUSED) {
			return nil, errkind.Field(flag, "cannot check whether unix://%s is in use: %v", path, err)
		}
		if err := os.Remove(path); err != nil {
			return nil, fmt.Errorf("%s: cannot create the socket %s: %w", flag, path, err)
		}
	}
	// Create the socket in a private folder, and move it once its mode is set, so that nobody else can connect in
	// between.
	tmp, err := os.MkdirTemp(filepath.Dir(path), ".s")
	if err != nil {
		return nil, fmt.Errorf("%s: cannot create the socket %s: %w", flag, path, err)
	}
	made := filepath.Join(tmp, "s")
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: made, Net: "unix"})
	if err == nil {
		l.SetUnlinkOnClose(false)
		if err = errors.Join(os.Chown(made, -1, gid), os.Chmod(made, mode)); err == nil {
			err = os.Rename(made, path)
		}
	}
	if err = errors.Join(err, os.RemoveAll(tmp)); err != nil {
		return nil, fmt.Errorf("%s: cannot create the socket %s: %w", flag, path, err)
	}
	return &listener{UnixListener: l, remove: sync.OnceValue(func() error { return os.Remove(path) })}, nil
}

// listener removes its file when it is closed.
type listener struct {
	*net.UnixListener
	remove func() error
}

// Close implements net.Listener. It removes the file only once, and while it still listens. After that, the path may be a successor's.
func (l *listener) Close() error {
	if err := l.remove(); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return errors.Join(err, l.UnixListener.Close())
	}
	return l.UnixListener.Close()
}
