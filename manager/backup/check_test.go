package backup_test

import (
	"context"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"filippo.io/age"

	"holdfast/api/holdfast"
	"holdfast/manager/backup"
	"holdfast/manager/state/store/storetest"
)

// runSchedule runs a daily schedule in a synctest bubble until the test ends, and returns once it is idle.
func runSchedule(t *testing.T, dir string, log io.Writer, to ...age.Recipient) *backup.Schedule {
	t.Helper()
	image := storetest.New(t).Image()
	s := &backup.Schedule{
		Dir: dir, To: to, Every: 24 * time.Hour, Keep: 3, Clock: time.Now, Logger: slog.New(slog.NewTextHandler(log, nil)),
		Write: func(w io.Writer) error { return backup.Write(w, holdfast.BackupHeader{ClusterID: "test"}, image) },
	}
	go func(ctx context.Context) {
		if err := s.Run(ctx); err != nil {
			t.Error(err)
		}
	}(t.Context())
	synctest.Wait()
	return s
}

func TestScheduleReportsFailureAtOnce(t *testing.T) {
	classic, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	hybrid, err := age.GenerateHybridIdentity()
	if err != nil {
		t.Fatal(err)
	}
	const recent = "holdfast-20000101T000000Z.backup" // the clock of synctest starts at this time, so no backup is due
	one := []age.Recipient{classic.Recipient()}
	for _, c := range []struct {
		name, dir string
		to        []age.Recipient
		want      string
	}{
		{"a good directory", ".", one, ""},
		{"a new directory", "new", one, ""},
		{"a missing parent", "unmounted/new", one, "no such file or directory"},
		{"a file", recent, one, "not a directory"},
		{"a directory that not even root can write to", "/proc", one, "cannot write to /proc"},
		{"mixed kinds of keys", ".", []age.Recipient{classic.Recipient(), hybrid.Recipient()}, "post-quantum"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			if err := os.WriteFile(recent, nil, 0o600); err != nil {
				t.Fatal(err)
			}
			synctest.Test(t, func(t *testing.T) {
				var log strings.Builder
				got := runSchedule(t, c.dir, &log, c.to...).Failure()
				if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
					t.Errorf("the failure is %q, want %q", got, c.want)
				}
				if strings.Contains(log.String(), "level=ERROR") != (c.want != "") || !strings.Contains(log.String(), c.want) {
					t.Errorf("the log has %q, want %q", &log, c.want)
				}
			})
			if left, err := filepath.Glob(".?*"); err != nil || len(left) > 0 {
				t.Errorf("the check left %v, %v", left, err)
			}
		})
	}
}

func TestScheduleRecoversWhenDiskIsMounted(t *testing.T) {
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	disk := filepath.Join(t.TempDir(), "disk")
	synctest.Test(t, func(t *testing.T) {
		s := runSchedule(t, filepath.Join(disk, "backups"), io.Discard, key.Recipient())
		if s.Failure() == "" {
			t.Error("no failure is reported")
		}
		if err := os.Mkdir(disk, 0o700); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Minute)
		if s.Failure() != "" || s.Last().IsZero() {
			t.Errorf("the failure is %q, and the last backup is from %v", s.Failure(), s.Last())
		}
	})
}
