// Package statedir is a manager's state directory: its lock, the node's ID and certificate, the raft log, and the keys that encrypt it.
package statedir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/cli/display"
	"holdfast/internal/host/durable"
	"holdfast/internal/model/id"
	"holdfast/manager/state/raft/storage"
)

// Names in a state folder.
const (
	lockFile   = "lock"
	nodeIDFile = "node-id"
	raftFolder = "raft"
	keysFile   = "data-keys.json"

	// certificateFile holds this manager's certificate and its key, and the cluster's root. Tools such as openssl and
	// curl can read it.
	certificateFile = "certificate.pem"

	// swarmFolder holds what this manager needs as a member of a Docker swarm, if it follows one.
	swarmFolder = "swarm"
)

// Dir is a manager's state folder. It holds a lock file, the node's ID and certificate, and the raft log with its
// snapshots and their keys.
type Dir struct {
	path string
	lock *os.File
	// Vault has the data keys, after OpenVault or NewVault.
	Vault *Vault
}

// Swarm returns the directory, in a state directory, of what a manager needs as a member of a Docker swarm.
func Swarm(path string) string { return filepath.Join(path, swarmFolder) }

// OpenStopped opens the directory of a manager that does not run, with its data keys. It calls unlockKey if they are locked.
func OpenStopped(path string, unlockKey func() ([]byte, error)) (*Dir, error) {
	if _, err := os.Stat(path); err != nil { // Open would create it
		return nil, errkind.Field("--state-dir", "cannot open the state directory: %v", err)
	}
	d, err := Open(path)
	if err != nil {
		return nil, err
	}
	if err := d.Unlock(unlockKey); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// Unlock opens the data keys of a directory that has a log. It calls unlockKey if they are locked.
func (d *Dir) Unlock(unlockKey func() ([]byte, error)) error {
	hasLog, err := d.HasLog(true)
	if err == nil && !hasLog {
		err = errkind.Field("--state-dir", "%s contains no manager state", d.path).WithHint("check that its disk is mounted")
	}
	if err == nil {
		err = d.OpenVault()
	}
	if err != nil || !d.Vault.Locked() {
		return err
	}
	key, err := unlockKey()
	if err != nil {
		return err
	}
	return d.Vault.Unlock(key)
}

// Open creates the folder if necessary, and locks it. No other manager can open it until close.
func Open(path string) (*Dir, error) {
	if err := CheckMigrated(path); err != nil {
		return nil, err
	}
	d, err := lock(path)
	if err != nil {
		return nil, err
	}
	if err := d.checkCreated(Init, Restore); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// lock is Open for a folder that may be unfinished.
func lock(path string) (*Dir, error) {
	file, err := takeLock(path)
	if err != nil {
		return nil, err
	}
	d := &Dir{path: path, lock: file}
	// An unfinished file may have keys in the clear.
	if err := errors.Join(durable.RemoveUnfinished(path), d.finishAdopting(), d.finishReplacing()); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// takeLock creates the folder if necessary, and returns its lock file, which it has locked.
func takeLock(path string) (*os.File, error) {
	if err := durable.MkdirAll(path, 0o700); err != nil {
		return nil, errkind.Field("--state-dir", "cannot create the state directory: %v", err).
			WithHint("use --state-dir to choose a directory that this user can write to")
	}
	if err := checkPrivate(path); err != nil {
		return nil, err
	}
	file, err := os.OpenFile(filepath.Join(path, lockFile), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, errkind.Field("--state-dir", "cannot open the state directory: %v", err).
			WithHint("check that its disk is mounted and writable")
	}
	if err := unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil { //nolint:gosec // a file descriptor
		file.Close() //nolint:errcheck,gosec // nothing was written
		if errors.Is(err, unix.EWOULDBLOCK) {
			return nil, errkind.Field("--state-dir", "%s is in use by another manager", path).
				WithHint("stop that manager, or choose another state directory for this manager")
		}
		return nil, fmt.Errorf("lock state directory %s: %w", path, err)
	}
	return file, nil
}

// checkPrivate refuses a folder that somebody else can open or owns, since it will hold secrets. If it is still empty, it
// only closes it to others.
func checkPrivate(path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return errkind.Field("--state-dir", "cannot open the state directory: %v", err)
	}
	if s, ok := info.Sys().(*syscall.Stat_t); ok && int(s.Uid) != os.Geteuid() {
		return errkind.Field("--state-dir", "%s belongs to the user with ID %d, but managerd is running as user %d",
			path, s.Uid, os.Geteuid()).
			WithHint("run managerd as the owner, or change the owner with: chown -R %d %s", os.Geteuid(), display.ShellFile(path))
	}
	const private = 0o700
	if info.Mode().Perm()&^private == 0 {
		return nil
	}
	if _, err := os.Stat(filepath.Join(path, nodeIDFile)); errors.Is(err, fs.ErrNotExist) {
		if err := os.Chmod(path, private); err != nil {
			return errkind.Field("--state-dir", "cannot restrict access to the state directory: %v", err)
		}
		return nil
	}
	return errkind.Field("--state-dir", "%s contains secrets, but is accessible to other users", path).
		WithHint("find out who may have read it, and restrict access with: chmod 700 %s", path)
}

// Path returns where the directory is.
func (d *Dir) Path() string { return d.path }

// Close releases the lock.
func (d *Dir) Close() error { return d.lock.Close() }

// file returns the path of a file or folder in the state folder.
func (d *Dir) file(name string) string { return filepath.Join(d.path, name) }

// Raft returns the folder of the raft log. Without the data keys it can only be examined.
func (d *Dir) Raft() storage.Dir {
	return storage.Dir{FS: storage.OS(), Path: d.file(raftFolder), Keys: d.Vault.Keys()}
}

// ClusterID returns the ID of the cluster that the log belongs to. It returns "" if there is no log, or if it cannot be read, which
// opening it reports.
func (d *Dir) ClusterID() string {
	ident, err := storage.ReadIdentity(d.Raft())
	if err != nil {
		return ""
	}
	return ident.ClusterID
}

// HasLog reports whether the folder holds a member's log. It refuses a folder of which a part is missing: the rest
// would be mistaken for a new member's folder, and acknowledged writes would be lost. Only a node that is joining may
// have an ID and no log, from an attempt that was interrupted.
func (d *Dir) HasLog(joining bool) (bool, error) {
	hasLog, err := storage.Exists(d.Raft())
	_, lost := errors.AsType[*storage.InconsistentError](err) // the folder had a log
	if err != nil && !lost {
		return false, err
	}
	_, err = os.Stat(filepath.Join(d.path, nodeIDFile))
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return false, fmt.Errorf("state directory: %w", err)
	case err != nil && hasLog:
		return false, errMissing(filepath.Join(d.path, nodeIDFile))
	case lost || !hasLog && err == nil && !joining:
		return false, errMissing(filepath.Join(d.path, raftFolder, "log"))
	}
	return hasLog, nil
}

func errMissing(path string) error {
	return errkind.Field("--state-dir", "%s is missing, but other parts of the state exist", path).
		WithHint("check that all disks are mounted. If the file is lost, remove this member from the cluster, " +
			"and let it join again with an empty state directory")
}

// NodeID returns this node's ID. The first call makes the ID and writes it to disk, before any other node learns it.
func (d *Dir) NodeID() (string, error) {
	path := filepath.Join(d.path, nodeIDFile)
	data, err := os.ReadFile(path)
	switch {
	case err == nil && len(strings.TrimSpace(string(data))) == id.Length:
		return strings.TrimSpace(string(data)), nil
	case err == nil:
		return "", errkind.Field("--state-dir", "%s does not contain a node ID", path).
			WithHint("restore the file, or remove this member from the cluster and let it join again with an empty state directory")
	case !errors.Is(err, fs.ErrNotExist):
		return "", fmt.Errorf("state directory: %w", err)
	}
	made := id.New()
	return made, d.SetNodeID(made)
}

// CheckIdentity fails if a manager would refuse to start with the stored node ID or certificate. It writes nothing.
func (d *Dir) CheckIdentity() error {
	if d.has(nodeIDFile) { // NodeID would make one
		if _, err := d.NodeID(); err != nil {
			return err
		}
	}
	_, err := d.Certificate()
	return err
}

// SetNodeID writes the node's ID.
func (d *Dir) SetNodeID(nodeID string) error { return d.write(nodeIDFile, []byte(nodeID+"\n")) }

// Certificate returns this manager's certificate, or an empty bundle if there is none.
func (d *Dir) Certificate() (ca.Bundle, error) {
	path := filepath.Join(d.path, certificateFile)
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return ca.Bundle{}, nil
	}
	if err != nil {
		return ca.Bundle{}, fmt.Errorf("state directory: %w", err)
	}
	b, err := ca.ParseBundle(data)
	if err != nil {
		return b, errkind.Field("--state-dir", "%s is damaged: %v", path, err).
			WithHint("if this manager has joined its cluster, remove the file: the manager creates a new certificate")
	}
	return b, nil
}

// SetCertificate writes this manager's certificate.
func (d *Dir) SetCertificate(b ca.Bundle) error { return d.write(certificateFile, b.Encode()) }

func (d *Dir) write(name string, data []byte) error {
	if err := durable.WriteFile(d.file(name), data); err != nil {
		return fmt.Errorf("state directory: %w", err)
	}
	return nil
}
