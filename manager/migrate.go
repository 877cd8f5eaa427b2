package manager

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"time"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/format1"
	"holdfast/manager/internal/migrate"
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
		if err := checkAddress("--advertise-remote-api", o.Advertise); err != nil {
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
	return done, writeMigrated(newDir, s, cluster, done, self.Hostname)
}

func readExport(path string) ([]*format1.Release, error) {
	if path == "" {
		return nil, nil
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, errkind.Field("--releases", "%v", err)
	}
	const hint = `name a file with the unchanged output of the old "ctl stack export"`
	all, err := format1.ParseExport(data)
	if err != nil {
		return nil, errkind.Field("--releases", "%s: %v", path, err).WithHint(hint)
	}
	if len(all) == 0 { // what a failed export leaves behind
		return nil, errkind.Field("--releases", "%s is empty", path).WithHint(hint)
	}
	return all, nil
}

// CheckMigrated fails with errkind.Refused if a state directory is in log format 1, or is the target of an unfinished migration. It changes
// nothing. All functions of this package that open a state directory call it first.
func CheckMigrated(stateDir string) error {
	if format1.Holds(stateDir) {
		return errkind.New(errkind.Refused, "%s holds the state of an earlier release, in log format 1", stateDir).
			WithHint("keep this directory, and convert it to a new one with: managerd migrate %s NEW (see docs/upgrade.md)", stateDir)
	}
	if isMigrating(stateDir) {
		return errkind.New(errkind.Refused, "the migration to %s has not finished", stateDir).
			WithHint("run it again: managerd migrate OLD %s", stateDir)
	}
	return nil
}
