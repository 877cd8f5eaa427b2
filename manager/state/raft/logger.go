package raft

import (
	"context"
	"fmt"
	"log/slog"
	"strings"

	etcdraft "go.etcd.io/raft/v3"
)

// raftLogger passes raft's log lines to slog. What raft logs as information is mostly useful to its authors, so
// it goes to the debug level.
type raftLogger struct{ log *slog.Logger }

var _ etcdraft.Logger = raftLogger{}

func (l raftLogger) line(level slog.Level, text string) {
	l.log.Log(context.Background(), level, text)
}

// linef logs a formatted line. raft prints the IDs of members with %x, whereas our tables and log lines have them in decimal.
func (l raftLogger) linef(level slog.Level, format string, args []any) {
	l.line(level, fmt.Sprintf(strings.ReplaceAll(format, "%x", "%d"), args...))
}

func (l raftLogger) Debug(v ...any)              { l.line(slog.LevelDebug, fmt.Sprint(v...)) }
func (l raftLogger) Debugf(f string, v ...any)   { l.linef(slog.LevelDebug, f, v) }
func (l raftLogger) Info(v ...any)               { l.line(slog.LevelDebug, fmt.Sprint(v...)) }
func (l raftLogger) Infof(f string, v ...any)    { l.linef(slog.LevelDebug, f, v) }
func (l raftLogger) Warning(v ...any)            { l.line(slog.LevelWarn, fmt.Sprint(v...)) }
func (l raftLogger) Warningf(f string, v ...any) { l.linef(slog.LevelWarn, f, v) }
func (l raftLogger) Error(v ...any)              { l.line(slog.LevelError, fmt.Sprint(v...)) }
func (l raftLogger) Errorf(f string, v ...any)   { l.linef(slog.LevelError, f, v) }

// Fatal and Panic are raft's assertions. After one, its state cannot be trusted.
func (l raftLogger) Fatal(v ...any)            { panic("raft: " + fmt.Sprint(v...)) }
func (l raftLogger) Fatalf(f string, v ...any) { panic("raft: " + fmt.Sprintf(f, v...)) }
func (l raftLogger) Panic(v ...any)            { panic("raft: " + fmt.Sprint(v...)) }
func (l raftLogger) Panicf(f string, v ...any) { panic("raft: " + fmt.Sprintf(f, v...)) }

// Logger returns a logger for the raft library that writes to log.
func Logger(log *slog.Logger) etcdraft.Logger { return raftLogger{log} }
