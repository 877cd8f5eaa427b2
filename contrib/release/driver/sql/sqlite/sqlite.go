// Package sqlite stores records of releases in an SQLite file.
//
//	d, err := sqlite.Open(ctx, sqlite.Options{Path: "releases.db"})
//
// Several processes of one machine may use the file at the same time. It must not be on a network file
// system, since SQLite cannot rely on the locks there. See package sql for the rest.
package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/url"
	"time"

	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	relsql "holdfast/contrib/release/driver/sql"
	"holdfast/errkind"
)

// defaultBusyWait is how long a write waits for other processes.
const defaultBusyWait = 30 * time.Second

// Options describe the file. Only Path is required.
type Options struct {
	// Path is the file. It is created if it does not exist, but its directory is not.
	Path string
	// Clock gives the times at which records are created and changed; nil means time.Now.
	Clock func() time.Time
	// BusyWait is how long a write waits for other processes; 0 means 30 seconds.
	BusyWait time.Duration
}

// Open opens a file and creates the tables if there are none. It fails as sql.New does, and with
// errkind.Invalid if the path is wrong. A write is on the disk when the call returns.
func Open(ctx context.Context, o Options) (*relsql.Driver, error) {
	if o.Path == "" {
		return nil, errkind.Field("path", "is empty")
	}
	if o.Clock == nil {
		o.Clock = time.Now
	}
	if o.BusyWait == 0 {
		o.BusyWait = defaultBusyWait
	}
	settings := url.Values{"_txlock": {"immediate"}, "_pragma": {
		fmt.Sprintf("busy_timeout(%d)", o.BusyWait.Milliseconds()), "foreign_keys(1)", "journal_mode(WAL)", "synchronous(FULL)",
	}}
	name := url.URL{Scheme: "file", OmitHost: true, Path: o.Path, RawQuery: settings.Encode()}
	connector, err := sqlite.NewConnector(name.String())
	if err != nil {
		return nil, &errkind.Error{Kind: errkind.Invalid, Field: "path", Msg: err.Error(), Err: err}
	}
	db := sql.OpenDB(connector)
	// SQLite runs one write at a time anyway. With one connection, the calls of this process queue
	// instead of polling for the lock.
	db.SetMaxOpenConns(1)
	return relsql.New(ctx, db, dialect(), o.Clock)
}

func dialect() relsql.Dialect {
	return relsql.Dialect{
		Name: "sqlite", Text: "TEXT COLLATE BINARY", Bytes: "BLOB",
		TableExists: `SELECT COUNT(*) FROM sqlite_master WHERE type = 'table' AND name = $1`,
		Classify:    classify, Refused: refused,
	}
}

func classify(err error) relsql.Class {
	e, ok := errors.AsType[*sqlite.Error](err)
	if !ok {
		return relsql.Other
	}
	if e.Code() == sqlite3.SQLITE_CONSTRAINT_PRIMARYKEY {
		return relsql.KeyTaken
	}
	switch primary(e) {
	case sqlite3.SQLITE_BUSY, sqlite3.SQLITE_LOCKED, sqlite3.SQLITE_INTERRUPT:
		return relsql.Retry
	case sqlite3.SQLITE_CANTOPEN, sqlite3.SQLITE_IOERR:
		return relsql.Unreachable
	case sqlite3.SQLITE_FULL:
		return relsql.Full
	case sqlite3.SQLITE_READONLY, sqlite3.SQLITE_PERM, sqlite3.SQLITE_AUTH:
		return relsql.Denied
	case sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB:
		return relsql.Damaged
	}
	return relsql.Other
}

// refused reports whether a commit certainly did nothing. After an I/O error that is unknown.
func refused(err error) bool {
	e, ok := errors.AsType[*sqlite.Error](err)
	if !ok {
		return false
	}
	switch primary(e) {
	case sqlite3.SQLITE_BUSY, sqlite3.SQLITE_LOCKED, sqlite3.SQLITE_CONSTRAINT, sqlite3.SQLITE_FULL:
		return true
	}
	return false
}

// primary returns the primary result code of an error.
func primary(e *sqlite.Error) int { return e.Code() & 0xff }
