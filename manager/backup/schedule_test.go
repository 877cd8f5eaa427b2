package backup_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"filippo.io/age"

	"holdfast/api/holdfast"
	"holdfast/internal/model/backupfile"
	"holdfast/manager/backup"
	"holdfast/manager/state/store/storetest"
)

func TestSchedule(t *testing.T) {
	dir := t.TempDir()
	// Neither of these files may count as a backup. The second one was made with a clock that was ahead.
	const future = "holdfast-20990101T000000Z.backup"
	for _, name := range []string{"notes.backup", future} {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		var works atomic.Bool
		image := storetest.New(t).Image()
		s := &backup.Schedule{
			Dir: dir, To: []age.Recipient{key.Recipient()}, Every: 24 * time.Hour, Keep: 3, Clock: time.Now, Logger: slog.New(slog.DiscardHandler),
			Write: func(w io.Writer) error {
				if !works.Load() {
					return errors.New("the store is closed")
				}
				return backup.Write(w, holdfast.BackupHeader{ClusterID: "test"}, image)
			},
		}
		start := func() (stop func()) {
			ctx, cancel := context.WithCancel(t.Context())
			ended := make(chan error)
			go func() { ended <- s.Run(ctx) }()
			return func() {
				cancel()
				if err := <-ended; err != nil {
					t.Error(err)
				}
			}
		}
		want := func(when string, n int) {
			t.Helper()
			if files, err := filepath.Glob(filepath.Join(dir, "holdfast-2000*.backup")); err != nil || len(files) != n {
				t.Errorf("%s there are %v, %v; want %d", when, files, err, n)
			}
		}
		stop := start()
		time.Sleep(time.Hour)
		want("while it fails,", 0)
		if !s.Last().IsZero() {
			t.Errorf("the last good one is from %v", s.Last())
		}
		works.Store(true)
		time.Sleep(2 * time.Minute)
		want("when it works again,", 1)
		stop()
		stop = start()
		time.Sleep(12 * time.Hour)
		want("after a restart,", 1)
		time.Sleep(10 * 24 * time.Hour)
		want("after ten days,", 3)
		if age := time.Since(s.Last()); age > 24*time.Hour {
			t.Errorf("the last good one is %v old", age)
		}
		stop()
	})
	files, err := filepath.Glob(filepath.Join(dir, "*.backup"))
	if err != nil || len(files) != 5 {
		t.Fatalf("%v, %v: another file was removed", files, err)
	}
	f, err := backupfile.Open(files[0], key)
	if err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Error(err)
	}
}

// A backup that hangs reports no error, so only its age shows it.
func TestScheduleWarns(t *testing.T) {
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ good, hours, warnings int }{{1, 47, 0}, {1, 50, 2}, {0, 47, 0}, {0, 50, 2}, {3, 50, 0}} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Duration(c.hours)*time.Hour+time.Minute)
			defer cancel()
			var log strings.Builder
			image, left := storetest.New(t).Image(), c.good
			s := &backup.Schedule{
				Dir: t.TempDir(), To: []age.Recipient{key.Recipient()}, Every: 24 * time.Hour, Keep: 3, Clock: time.Now,
				Logger: slog.New(slog.NewTextHandler(&log, nil)),
				Write: func(w io.Writer) error {
					if left--; left < 0 {
						<-ctx.Done()
						return ctx.Err()
					}
					return backup.Write(w, holdfast.BackupHeader{ClusterID: "test"}, image)
				},
			}
			if err := s.Run(ctx); err != nil || strings.Count(log.String(), "level=WARN") != c.warnings {
				t.Errorf("%+v: %v\n%s", c, err, &log)
			}
		})
	}
}
