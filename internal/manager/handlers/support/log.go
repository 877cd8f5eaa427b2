package support

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"holdfast/internal/wire/diagnosis"
)

// Bounds of the lines that are kept, in bytes.
const (
	maxRecent = 2 << 20
	maxLine   = 16 << 10
)

// Log is a slog.Handler in front of another. It keeps the recent lines in memory, and its level can be changed at any time.
type Log struct {
	out    slog.Handler
	keep   slog.Handler // writes to recent
	recent *ring
	level  *atomic.Pointer[slog.Level] // until it is set, out decides
}

// NewLog returns a Log in front of out, or out itself if that is one.
func NewLog(out slog.Handler) *Log {
	if l, ok := out.(*Log); ok {
		return l
	}
	recent := &ring{}
	return &Log{out: out, keep: slog.NewTextHandler(recent, nil), recent: recent, level: &atomic.Pointer[slog.Level]{}}
}

// Enabled implements slog.Handler.
func (l *Log) Enabled(ctx context.Context, level slog.Level) bool {
	if least := l.level.Load(); least != nil {
		return level >= *least
	}
	return l.out.Enabled(ctx, level)
}

// Handle implements slog.Handler.
func (l *Log) Handle(ctx context.Context, r slog.Record) error {
	return errors.Join(l.keep.Handle(ctx, r), l.out.Handle(ctx, r))
}

// WithAttrs implements slog.Handler.
func (l *Log) WithAttrs(attrs []slog.Attr) slog.Handler {
	return &Log{l.out.WithAttrs(slices.Clone(attrs)), l.keep.WithAttrs(attrs), l.recent, l.level}
}

// WithGroup implements slog.Handler.
func (l *Log) WithGroup(name string) slog.Handler {
	return &Log{l.out.WithGroup(name), l.keep.WithGroup(name), l.recent, l.level}
}

// levelName returns the lowest level that is logged.
func (l *Log) levelName(ctx context.Context) string {
	for _, level := range diagnosis.Levels() {
		if l.Enabled(ctx, level) {
			return strings.ToLower(level.String())
		}
	}
	return "none"
}

// ring keeps the newest lines.
type ring struct {
	mu    sync.Mutex
	lines [][]byte
	size  int
}

// Write implements io.Writer. slog calls it once for each line.
func (r *ring) Write(p []byte) (int, error) {
	line := bytes.Clone(p[:min(len(p), maxLine)])
	if len(p) > maxLine {
		const cut = " ...\n"
		copy(line[maxLine-len(cut):], cut)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lines, r.size = append(r.lines, line), r.size+len(line)
	for r.size > maxRecent {
		r.size -= len(r.lines[0])
		r.lines[0] = nil
		r.lines = r.lines[1:]
	}
	return len(p), nil
}

func (r *ring) text() []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	return bytes.Join(r.lines, nil)
}
