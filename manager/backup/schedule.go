package backup

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"filippo.io/age"

	"holdfast/internal/model/backupfile"
	"holdfast/manager/state/store"
)

// Names of the files that a schedule makes. Others in the folder stay.
const (
	filePrefix = "holdfast-"
	fileSuffix = ".backup"
	fileTime   = "20060102T150405Z"
)

// retry is the pause after a backup that failed.
const retry = time.Minute

// Schedule makes backups again and again.
type Schedule struct {
	Dir   string
	To    []age.Recipient
	Every time.Duration
	Keep  int // number of files
	// Write writes a backup, as the function Write does.
	Write  func(io.Writer) error
	Clock  func() time.Time
	Logger *slog.Logger

	last    atomic.Int64 // see Last
	outdate atomic.Int64 // see Outdate
	failure atomic.Pointer[string]
	wake    atomic.Pointer[chan struct{}]

	outdating sync.Mutex // held while outdate is changed
}

// Outdate says that backups from before a time are of little use, so that a new one is due. Of several times, the latest counts.
func (s *Schedule) Outdate(before time.Time) {
	s.outdating.Lock()
	defer s.outdating.Unlock()
	s.outdate.Store(max(s.outdate.Load(), before.Unix()+1)) // the names of files have whole seconds
	if wake := s.wake.Load(); wake != nil {
		select {
		case *wake <- struct{}{}:
		default:
		}
	}
}

// Last returns when the last good backup was made, or zero if there is none.
func (s *Schedule) Last() time.Time {
	if at := s.last.Load(); at != 0 {
		return time.Unix(at, 0)
	}
	return time.Time{}
}

// Run makes a backup whenever the last one is older than s.Every, until ctx ends. It logs what fails, and tries again.
// It checks the directory and the keys at once, even if no backup is due; see Failure.
func (s *Schedule) Run(ctx context.Context) error {
	var group sync.WaitGroup
	defer group.Wait()
	group.Go(func() { s.warn(ctx) })
	wake := make(chan struct{}, 1)
	s.wake.Store(&wake)
	for {
		wait, err := s.attempt()
		s.setFailure(err)
		if err != nil {
			s.Logger.Error("the scheduled backup failed, will retry", "dir", s.Dir, "last", s.Last(), "err", err)
			wait = retry
		}
		select {
		case <-time.After(wait):
		case <-wake:
		case <-ctx.Done():
			return nil
		}
	}
}

// attempt makes a backup if one is due, and returns the time until the next attempt.
func (s *Schedule) attempt() (time.Duration, error) {
	unusable := s.check()
	wait, err := s.next() // also after a failed check, so that Last knows the existing backups
	err = cmp.Or(unusable, err)
	if err != nil || wait > 0 {
		return wait, err
	}
	return 0, s.save()
}

// warn logs a warning every hour while there was no good backup for twice s.Every. It runs by itself, since a backup to a disk that
// hangs does not fail.
func (s *Schedule) warn(ctx context.Context) {
	for began := s.Clock(); ; {
		select {
		case <-time.After(min(s.Every, time.Hour)):
		case <-ctx.Done():
			return
		}
		since, text := s.Last(), "the last successful backup is too old"
		if since.IsZero() {
			since, text = began, "no scheduled backup has succeeded yet"
		}
		if s.Clock().Sub(since) > 2*s.Every {
			s.Logger.Warn(text+"; check the backup directory and its disk", "dir", s.Dir, "since", since, "every", s.Every.String())
		}
	}
}

// next returns the time until the next backup is due.
func (s *Schedule) next() (time.Duration, error) {
	files, err := s.files()
	if err != nil || len(files) == 0 {
		return 0, err
	}
	at, err := time.Parse(filePrefix+fileTime+fileSuffix, files[len(files)-1])
	if err != nil { // impossible: files has checked it
		return 0, err
	}
	s.last.Store(at.Unix())
	due := at.Add(s.Every)
	if outdated := time.Unix(s.outdate.Load(), 0); at.Before(outdated) && outdated.Before(due) {
		due = outdated
	}
	return due.Sub(s.Clock()), nil
}

// files returns the names of the backups in the folder, the oldest first. It leaves out those with a time in the future: a backup that was
// made with a wrong clock must neither delay the next one, nor push the good ones out.
func (s *Schedule) files() ([]string, error) {
	entries, err := os.ReadDir(s.Dir)
	var names []string
	for _, e := range entries {
		if at, err := time.Parse(filePrefix+fileTime+fileSuffix, e.Name()); err == nil && !store.IsFuture(at, s.Clock()) {
			names = append(names, e.Name())
		}
	}
	slices.SortFunc(names, strings.Compare)
	return names, err
}

// save makes a backup, checks it while it is written, and then removes those that are too many.
func (s *Schedule) save() error {
	name := filepath.Join(s.Dir, s.Clock().UTC().Format(filePrefix+fileTime+fileSuffix))
	size, err := Create(name, s.To, func(w io.Writer) error {
		from, to := io.Pipe()
		go func() { to.CloseWithError(s.Write(to)) }()
		r, err := backupfile.NewReader(io.TeeReader(from, w))
		if err == nil {
			_, err = r.ReadAll(nil)
		}
		return errors.Join(err, from.Close()) // which ends Write
	})
	if err != nil {
		return err
	}
	s.Logger.Info("saved a backup", "file", name, "bytes", size)
	files, err := s.files()
	for _, old := range files[:max(0, len(files)-s.Keep)] {
		err = errors.Join(err, os.Remove(filepath.Join(s.Dir, old)))
	}
	return err
}
