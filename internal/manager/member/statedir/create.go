package statedir

import (
	"errors"
	"fmt"
	"os"

	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/host/durable"
	"holdfast/internal/host/settings"
)

// Command is a command of managerd that fills an empty state directory.
type Command string

// The commands.
const (
	Init    Command = "init"
	Restore Command = "restore"
)

// marker names a file that is in a state directory from before the command's first write until after its last one.
func (c Command) marker() string { return string(c) + "-incomplete" }

// Create lets fill write the state of a new member to an empty directory, or to one in which the command was interrupted. After an error it
// is empty again, for another try.
func Create(path string, by Command, fill func(*Dir) error) (err error) {
	if err := CheckMigrated(path); err != nil {
		return err
	}
	d, err := lock(path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	if by == Init { // an empty cluster must not take the place of one that is being restored
		if err := d.checkCreated(Restore); err != nil {
			return err
		}
	}
	if d.checkCreated(Init, Restore) != nil {
		if err := d.clear(); err != nil {
			return err
		}
	}
	if err := d.checkEmpty(); err != nil {
		return err
	}
	if err := d.write(by.marker(), nil); err != nil {
		return err
	}
	if err := fill(d); err != nil {
		return errors.Join(err, d.clear())
	}
	return d.remove(by.marker())
}

// checkCreated fails if one of the commands was interrupted in this directory.
func (d *Dir) checkCreated(by ...Command) error {
	for _, c := range by {
		if _, err := os.Stat(d.file(c.marker())); err == nil {
			return errkind.New(errkind.Refused, "managerd %s was interrupted in %s", c, d.path).WithHint("run the same command again")
		}
	}
	return nil
}

// clear removes what a command has written, and then its marker.
func (d *Dir) clear() error {
	if err := d.remove(nodeIDFile, certificateFile, keysFile, raftFolder, settings.File); err != nil {
		return err
	}
	return d.remove(Init.marker(), Restore.marker())
}

// remove removes files and folders for good.
func (d *Dir) remove(names ...string) (err error) {
	for _, name := range names {
		err = errors.Join(err, os.RemoveAll(d.file(name)))
	}
	return errors.Join(err, durable.SyncDir(d.path))
}

// checkEmpty fails with errkind.Exists if the folder holds anything but the files of a new file system.
func (d *Dir) checkEmpty() error {
	entries, err := os.ReadDir(d.path)
	if err != nil {
		return fmt.Errorf("state directory: %w", err)
	}
	for _, e := range entries {
		if e.Name() != lockFile && e.Name() != "lost+found" && e.Name() != swarmFolder {
			return errkind.New(errkind.Exists, "state directory %s is not empty: it contains %s", d.path, e.Name()).
				WithHint("a new cluster needs an empty state directory. To start the manager whose state is there, run: "+
					"managerd --state-dir %s",
					display.ShellWord(d.path))
		}
	}
	return nil
}
