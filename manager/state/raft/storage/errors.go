package storage

import (
	"errors"
	"fmt"

	"holdfast/errkind"
)

// Errors that callers can check for with errors.Is.
var (
	// ErrNoLog is returned by Open and Verify if the folder has no log.
	ErrNoLog = errors.New("no raft log found")
	// ErrLogExists is returned by Create if the folder has a log.
	ErrLogExists = errors.New("a raft log already exists")
	// ErrCompacted is returned by Entries if the log does not have the entries.
	ErrCompacted = errors.New("the entries are not in the raft log")
	// ErrClosed is returned by every call after Close, Commit or Abort.
	ErrClosed = errors.New("closed")
)

// WithRemedy adds a hint for the operator if err says that the log, or its snapshot, cannot be used.
func WithRemedy(err error) error {
	_, damaged := errors.AsType[*DamageError](err)
	_, inconsistent := errors.AsType[*InconsistentError](err)
	if !damaged && !inconsistent {
		return err
	}
	return (&errkind.Error{Msg: err.Error(), Err: err}).WithHint(
		"remove this member from the cluster and rejoin it with an empty state directory, " +
			"or restore a backup; do not edit or delete individual files")
}

// DamageError reports that the bytes on disk are not those that were written: a checksum does not match, or a
// file is missing or shorter than what was synced. Nothing was changed on disk.
type DamageError struct {
	File   string
	Offset int64  // of the damaged record or batch
	Record uint64 // sequence number of the record, if it is known
	Reason string
}

// Error implements error.
func (e *DamageError) Error() string {
	return fmt.Sprintf("%s is damaged at offset %d (record %#x): %s", e.File, e.Offset, e.Record, e.Reason)
}

// VersionError reports that a file has a format that this program cannot read.
type VersionError struct {
	File string
	What string // "version" or "encryption"
	Have uint32
}

// Error implements error. It says what to do.
func (e *VersionError) Error() string {
	if e.What == "version" && e.Have < formatVersion {
		return fmt.Sprintf("%s has format version %d, but this version reads only %d: use the version that wrote it, "+
			"or rejoin this manager with an empty state directory", e.File, e.Have, formatVersion)
	}
	return fmt.Sprintf("%s has format %s %d, which this version does not read: use the version that wrote it or a newer one",
		e.File, e.What, e.Have)
}

// InconsistentError reports that the records of a log are intact but contradict each other, so that durable
// data must be missing.
type InconsistentError struct {
	Dir    string
	Reason string
}

// Error implements error.
func (e *InconsistentError) Error() string { return fmt.Sprintf("raft log %s: %s", e.Dir, e.Reason) }

// sequenceError reports that a batch does not fit the log before it. In Append this is a programming error;
// Open returns it as an InconsistentError.
type sequenceError struct{ reason string }

func (e *sequenceError) Error() string { return e.reason }

func refuse(format string, args ...any) error {
	return &sequenceError{fmt.Sprintf(format, args...)}
}
