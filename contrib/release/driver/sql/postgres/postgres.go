// Package postgres stores records of releases in a PostgreSQL database.
//
//	d, err := postgres.Open(ctx, postgres.Options{DSN: "postgres://holdfast@db.example/releases"})
//
// The tables are created in the first schema of the search path. Any number of processes may use them
// at the same time. See package sql for the rest.
package postgres

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/stdlib"

	relsql "holdfast/contrib/release/driver/sql"
	"holdfast/errkind"
)

const (
	defaultConns = 4
	idleTime     = 5 * time.Minute
	// schemaLock is an arbitrary number for the advisory lock that is held while tables are created.
	schemaLock = 0x686f6c6466617374
)

// Options describe the database. Only DSN is required.
type Options struct {
	// DSN is a libpq connection string: "postgres://USER@HOST/DATABASE" or "host=DIRECTORY user=USER".
	DSN string
	// Clock gives the times at which records are created and changed; nil means time.Now.
	Clock func() time.Time
	// MaxConns is the largest number of connections; 0 means 4.
	MaxConns int
}

// Open connects to a database and creates the tables if there are none. It fails as sql.New does, and
// with errkind.Invalid if the DSN is wrong.
func Open(ctx context.Context, o Options) (*relsql.Driver, error) {
	config, err := pgx.ParseConfig(o.DSN)
	if err != nil { // the message does not contain the password
		return nil, &errkind.Error{Kind: errkind.Invalid, Field: "dsn", Msg: err.Error(), Err: err}
	}
	if o.Clock == nil {
		o.Clock = time.Now
	}
	if o.MaxConns == 0 {
		o.MaxConns = defaultConns
	}
	db := stdlib.OpenDB(*config)
	db.SetMaxOpenConns(o.MaxConns)
	db.SetMaxIdleConns(o.MaxConns)
	db.SetConnMaxIdleTime(idleTime)
	return relsql.New(ctx, db, dialect(), o.Clock)
}

func dialect() relsql.Dialect {
	return relsql.Dialect{
		Name: "postgresql", Text: `TEXT COLLATE "C"`, Bytes: "BYTEA",
		Lock: fmt.Sprintf(`SELECT pg_advisory_xact_lock(%d)`, int64(schemaLock)),
		TableExists: `SELECT COUNT(*) FROM information_schema.tables
			WHERE table_schema = current_schema() AND table_name = $1`,
		Classify: classify, Refused: refused,
	}
}

// PostgreSQL's error codes, and prefixes of classes of them.
const (
	uniqueViolation    = "23505"
	deadlock           = "40P01"
	serialization      = "40001"
	lockNotAvailable   = "55P03"
	insufficientRights = "42501"
	dataCorrupted      = "XX001"
	indexCorrupted     = "XX002"
	classConnection    = "08"
	classResources     = "53"
	classShutdown      = "57P"
	tooManyConnections = "53300"
	classRights        = "28"
)

func classify(err error) relsql.Class {
	e, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		if lost(err) {
			return relsql.Unreachable
		}
		return relsql.Other
	}
	switch e.Code {
	case uniqueViolation:
		return relsql.KeyTaken
	case deadlock, serialization, lockNotAvailable, tooManyConnections:
		return relsql.Retry
	case insufficientRights:
		return relsql.Denied
	case dataCorrupted, indexCorrupted:
		return relsql.Damaged
	}
	switch {
	case strings.HasPrefix(e.Code, classRights):
		return relsql.Denied
	case strings.HasPrefix(e.Code, classConnection), strings.HasPrefix(e.Code, classShutdown), lost(err):
		return relsql.Unreachable // also if the database does not exist
	case strings.HasPrefix(e.Code, classResources):
		return relsql.Full
	}
	return relsql.Other
}

// lost reports whether the connection broke or could not be established.
func lost(err error) bool {
	if _, ok := errors.AsType[*pgconn.ConnectError](err); ok {
		return true
	}
	if _, ok := errors.AsType[net.Error](err); ok {
		return true
	}
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, net.ErrClosed) ||
		errors.Is(err, pgconn.ErrConnClosed) || pgconn.SafeToRetry(err)
}

// refused reports whether a commit certainly did nothing: the server answered, and goes on.
func refused(err error) bool {
	if errors.Is(err, pgx.ErrTxCommitRollback) {
		return true
	}
	e, ok := errors.AsType[*pgconn.PgError](err)
	return ok && e.SeverityUnlocalized == "ERROR"
}
