package manager

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/ca"
	"holdfast/errkind"
	"holdfast/internal/durable"
	"holdfast/internal/format1"
	"holdfast/manager/state/store"
)

// migratingFile is in a state directory from before Migrate's first write until after its last one.
const migratingFile = "migration-incomplete"

// checkOutside fails if newDir, which need not exist, is oldDir or lies in it, also by way of symbolic links.
func checkOutside(oldDir, newDir string) error {
	old, err := os.Stat(oldDir)
	if err != nil {
		return err
	}
	path := newDir
	at, err := os.Stat(path)
	for errors.Is(err, fs.ErrNotExist) && path != filepath.Dir(path) {
		path = filepath.Dir(path)
		at, err = os.Stat(path)
	}
	for below := fs.FileInfo(nil); err == nil && !os.SameFile(at, below); at, err = os.Stat(path) { // the root is its own parent
		if os.SameFile(at, old) {
			return errkind.New(errkind.Invalid, "%s is in the old state directory %s, which must stay as it is", newDir, oldDir).
				WithHint("choose a directory beside it")
		}
		below, path = at, path+"/.." // unlike filepath.Dir, the kernel finds the real parent
	}
	if err != nil && !errors.Is(err, fs.ErrPermission) {
		return errkind.New(errkind.Invalid, "cannot use %s as the new state directory: %v", newDir, errors.Unwrap(err))
	}
	return nil
}

// writeMigrated writes the new state directory. It uses a marker instead of renaming a finished directory, which may be a mount point.
func writeMigrated(path string, s *store.MemoryStore, cluster *api.Cluster, m Migrated, hostname string) (err error) {
	if _, err := migrationLeftovers(path); err != nil { // before locking, which changes the directory
		return err
	}
	dir, err := lockStateDir(path)
	if e, ok := errors.AsType[*errkind.Error](err); ok { // it names --state-dir, which migrate does not have
		return errkind.New(e.Kind, "cannot use %s as the new state directory: %s", path, e.Msg)
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, dir.close()) }()
	if err := dir.beginMigration(); err != nil {
		return err
	}
	if err := dir.setIdentity(cluster, m.NodeID); err != nil {
		return err
	}
	keys, err := newVault(dir.keys())
	if err != nil {
		return err
	}
	if err := refound(dir.raft(keys.keys), s, m.Kept, m.Addr, hostname); err != nil {
		return err
	}
	if _, _, err := replay(dir.raft(keys.keys)); err != nil { // read it back before anybody relies on it
		return err
	}
	if err := os.Remove(dir.file(migratingFile)); err != nil {
		return err
	}
	return errors.Join(durable.SyncDir(path), durable.SyncDir(filepath.Dir(path)))
}

// migrationLeftovers returns the names of what an interrupted migration has written to a directory. It fails if anything else is there.
func migrationLeftovers(path string) (names []string, err error) {
	entries, err := os.ReadDir(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, errkind.New(errkind.Invalid, "cannot use %s as the new state directory: %v", path, err)
	}
	interrupted := isMigrating(path) && !format1.Holds(path)
	for _, e := range entries {
		name := e.Name()
		written := name == raftFolder || slices.ContainsFunc([]string{nodeIDFile, certificateFile, keysFile}, func(file string) bool {
			return strings.HasPrefix(strings.TrimPrefix(name, "."), file) // also its temporary files
		})
		switch {
		case name == lockFile || name == migratingFile || name == "lost+found":
		case interrupted && written:
			names = append(names, name)
		default:
			return nil, errkind.New(errkind.Exists, "%s is not empty: it holds %s", path, name).WithHint("migrate to a new or empty directory")
		}
	}
	return names, nil
}

func isMigrating(path string) bool {
	_, err := os.Stat(filepath.Join(path, migratingFile))
	return err == nil
}

// beginMigration leaves the directory empty except for the marker.
func (d *stateDir) beginMigration() error {
	leftovers, err := migrationLeftovers(d.path)
	if err != nil {
		return err
	}
	for _, name := range leftovers {
		if err := os.RemoveAll(d.file(name)); err != nil {
			return err
		}
	}
	if err := os.WriteFile(d.file(migratingFile), nil, 0o600); err != nil {
		return err
	}
	return durable.SyncDir(d.path)
}

// setIdentity writes a node's ID, and a new certificate for it.
func (d *stateDir) setIdentity(cluster *api.Cluster, nodeID string) error {
	key, _, err := ca.NewRequest()
	if err != nil {
		return err
	}
	certificate, err := signOwn(cluster, nodeID, key, time.Now())
	if err != nil {
		return err
	}
	if err := d.setCertificate(certificate); err != nil {
		return err
	}
	return durable.WriteFile(d.file(nodeIDFile), []byte(nodeID+"\n"))
}
