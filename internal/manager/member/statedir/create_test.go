package statedir

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holdfast/errkind"
	"holdfast/internal/model/id"
)

// A restore that was killed is named as such, can be repeated, and never becomes an empty cluster.
func TestInterruptedRestore(t *testing.T) {
	path, killed := t.TempDir(), filepath.Join(t.TempDir(), "killed")
	fill := func(d *Dir) error { return errors.Join(d.SetNodeID(id.New()), d.NewVault()) }
	if err := Create(path, Restore, func(d *Dir) error { return errors.Join(fill(d), os.CopyFS(killed, os.DirFS(path))) }); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(killed, 0o700); err != nil {
		t.Fatal(err)
	}
	_, opened := Open(killed)
	for _, err := range []error{opened, Create(killed, Init, fill)} {
		if !errkind.Is(err, errkind.Refused) || !strings.Contains(err.Error(), "restore was interrupted") {
			t.Errorf("got %v", err)
		}
	}
	if err := Create(killed, Restore, fill); err != nil {
		t.Errorf("the second attempt: %v", err)
	}
	if err := Create(killed, Restore, fill); !errkind.Is(err, errkind.Exists) {
		t.Errorf("a restore over a finished one: %v", err)
	}
}

// The end of the last period is the file's time, but not one that the file has got by being written or copied.
func TestServed(t *testing.T) {
	d, began := &Dir{path: t.TempDir()}, time.Now().Add(-time.Hour).Truncate(time.Second)
	written := time.Now().Truncate(time.Second).Add(1234 * time.Microsecond)
	err := errors.Join(d.SetServed(Served{Incarnation: 1, Periods: []Period{{began, began}}}),
		os.Chtimes(d.file(servedFile), written, written))
	for _, until := range []time.Time{began, began.Add(time.Minute)} {
		if until != began {
			err = d.ExtendServed(until)
		}
		if got, readErr := d.Served(); errors.Join(err, readErr) != nil || !got.Periods[0].Until.Equal(until) {
			t.Errorf("got %v, %v, %v; want it to end at %v", got, err, readErr, until)
		}
	}
}
