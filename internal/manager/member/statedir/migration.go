package statedir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/manual"
	"holdfast/internal/host/durable"
	"holdfast/internal/host/settings"
	"holdfast/internal/manager/upgrade/format1"
)

// migratingFile is in a state directory from before Migrate's first write until after its last one.
const migratingFile = "migration-incomplete"

// CheckMigrated fails with errkind.Refused if a state directory is in log format 1, or is the target of an unfinished migration. It changes
// nothing.
func CheckMigrated(path string) error {
	if format1.Holds(path) {
		return errkind.New(errkind.Refused, "%s holds the state of an earlier release, in log format 1", path).
			WithHint("keep this directory, and convert it to a new one with: managerd migrate %s NEW; see %s",
				display.ShellFile(path), manual.Section("Older data", "operate/upgrade.md"))
	}
	if isMigrating(path) {
		return errkind.New(errkind.Refused, "the migration to %s has not finished", path).
			WithHint("run it again: managerd migrate OLD %s", display.ShellFile(path))
	}
	return nil
}

// Migrate lets write fill a new or empty directory, or one whose migration was interrupted. No manager starts there until write has
// succeeded. It uses a marker instead of renaming a finished directory, which may be a mount point.
func Migrate(path string, write func(*Dir) error) (err error) {
	if _, err := migrationLeftovers(path); err != nil { // before locking, which changes the directory
		return err
	}
	d, err := lock(path)
	if e, ok := errors.AsType[*errkind.Error](err); ok { // it names --state-dir, which migrate does not have
		return errkind.New(e.Kind, "cannot use %s as the new state directory: %s", path, e.Msg)
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	if err := d.beginMigration(); err != nil {
		return err
	}
	if err := write(d); err != nil {
		return err
	}
	if err := os.Remove(d.file(migratingFile)); err != nil {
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
	files := []string{nodeIDFile, certificateFile, keysFile, settings.File}
	for _, e := range entries {
		name := e.Name()
		written := name == raftFolder || slices.ContainsFunc(files, func(file string) bool {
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
func (d *Dir) beginMigration() error {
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
