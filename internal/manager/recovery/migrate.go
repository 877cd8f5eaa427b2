package recovery

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/member/listen"
	"holdfast/internal/manager/member/statedir"
	"holdfast/internal/manager/upgrade/format1"
	"holdfast/internal/manager/upgrade/migrate"
	"holdfast/manager/state/raft"
	"holdfast/manager/state/store"
)

// MigrateOptions are the optional settings of Migrate.
type MigrateOptions struct {
	Advertise string // HOST:PORT at which others will reach the manager; default: as before
	Releases  string // file with the output of the old "ctl stack export", for releases that were kept outside of the cluster
}

// Migrated describes the cluster that Migrate has written.
type Migrated struct {
	Kept
	Addr     string   // of its manager
	Term     uint64   // of the last entry in the old log
	Versions int      // number of earlier specs
	Notes    []string // what could not be carried over as it was
}

// Migrate reads the state directory of a stopped manager in log format 1, and writes a cluster of one manager to an empty directory, with
// the same objects, earlier specs and releases. It never changes oldDir. If it fails or is interrupted, no manager starts on newDir, and
// Migrate can be called again.
func Migrate(oldDir, newDir string, o MigrateOptions) (done Migrated, err error) {
	if o.Advertise != "" {
		if err := listen.CheckAddress("--advertise-remote-api", o.Advertise); err != nil {
			return done, err
		}
	}
	if oldDir == "" || newDir == "" {
		return done, errkind.New(errkind.Invalid, "a migration needs the paths of the old and the new state directory")
	}
	newDir = filepath.Clean(newDir) // "link/.." must mean the same to the checks and to the writes
	old, err := format1.Read(oldDir)
	if err != nil {
		return done, err
	}
	if err := checkOutside(oldDir, newDir); err != nil {
		return done, err
	}
	exported, err := readExport(o.Releases)
	if err != nil {
		return done, err
	}
	s, notes, err := migrate.Convert(old, exported, time.Now())
	if err != nil {
		return done, err
	}
	cluster, self := store.Clusters.Get(s.Root(), old.ClusterID), old.Peers[old.RaftID]
	done = Migrated{Kept: keeps(s, cluster), Addr: cmp.Or(o.Advertise, self.Addr), Term: old.Term, Versions: len(old.Versions), Notes: notes}
	done.NodeID = old.NodeID
	for _, p := range old.Peers {
		if p.RaftID != old.RaftID {
			done.Others = append(done.Others, p)
		}
	}
	slices.SortFunc(done.Others, func(a, b holdfast.Peer) int { return cmp.Compare(a.Hostname, b.Hostname) })
	return done, statedir.Migrate(newDir, func(dir *statedir.Dir) error {
		if _, err := furnish(dir, cluster, done.NodeID); err != nil {
			return err
		}
		ident := newIdentity(done.Created)
		member := holdfast.Peer{RaftID: ident.RaftID, NodeID: ident.NodeID, Addr: done.Addr, Hostname: self.Hostname}
		if err := raft.Refound(dir.Raft(), ident, s.RefoundCounted(member)); err != nil {
			return err
		}
		_, _, err := Replay(dir.Raft()) // read it back before anybody relies on it
		return err
	})
}

func readExport(path string) ([]*format1.Release, error) {
	if path == "" {
		return nil, nil
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, errkind.Field("--releases", "cannot read the exported releases: %v", err)
	}
	const hint = `pass a file with the unmodified output of the old "ctl stack export"`
	all, err := format1.ParseExport(data)
	if err != nil {
		return nil, errkind.Field("--releases", "%s: %v", path, err).WithHint(hint)
	}
	if len(all) == 0 { // what a failed export leaves behind
		return nil, errkind.Field("--releases", "%s is empty", path).WithHint(hint)
	}
	return all, nil
}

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
			return errkind.New(errkind.Invalid, "%s is inside the old state directory %s, which must not be modified", newDir, oldDir).
				WithHint("choose a directory outside the old state directory")
		}
		below, path = at, path+"/.." // unlike filepath.Dir, the kernel finds the real parent
	}
	if err != nil && !errors.Is(err, fs.ErrPermission) {
		return errkind.New(errkind.Invalid, "cannot use %s as the new state directory: %v", newDir, errors.Unwrap(err))
	}
	return nil
}
