package journal

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"
)

// In each period, the log gets at most maxPerMessage lines with the same message, and at most maxPerSubject of those are about the same
// object. So a mass failure does not hide other kinds of lines, and one job that keeps failing does not hide other jobs.
const (
	period        = time.Minute
	maxPerMessage = 50
	maxPerSubject = 5
)

// line is one line of the log.
type line struct {
	level   slog.Level
	message string // a fixed text, since the limits count by it
	subject string // identifies the object
	attrs   []any
}

// tally counts the lines with one message in the current period.
type tally struct {
	level     slog.Level
	written   int
	bySubject map[string]int // the lines that were written
	leftOut   int
}

// limitedLog writes lines up to the limits, and counts the others. Any goroutine may call its methods.
type limitedLog struct {
	logger *slog.Logger

	mu      sync.Mutex
	ends    time.Time         // the end of the current period, which began with its first line
	tallies map[string]*tally // by message; empty between two periods
}

func newLimitedLog(logger *slog.Logger) *limitedLog {
	return &limitedLog{logger: logger, tallies: map[string]*tally{}}
}

func (l *limitedLog) write(lines []line) {
	for _, one := range lines {
		l.summarizeIfDue()
		if l.admit(one) {
			l.logger.Log(context.Background(), one.level, one.message, one.attrs...)
		}
	}
}

// admit counts a line, and reports whether it is within the limits.
func (l *limitedLog) admit(one line) bool {
	l.mu.Lock()
	defer l.mu.Unlock()

	if len(l.tallies) == 0 {
		l.ends = time.Now().Add(period)
	}
	t := l.tallies[one.message]
	if t == nil {
		t = &tally{level: one.level, bySubject: map[string]int{}}
		l.tallies[one.message] = t
	}

	if t.written == maxPerMessage || t.bySubject[one.subject] == maxPerSubject {
		t.leftOut++
		return false
	}
	t.written++
	t.bySubject[one.subject]++
	return true
}

// summarizeIfDue ends the period if its time is over. Otherwise, it returns the time that is left, or 0 between two periods.
func (l *limitedLog) summarizeIfDue() time.Duration {
	l.mu.Lock()
	left, isOpen := time.Until(l.ends), len(l.tallies) > 0
	l.mu.Unlock()

	if isOpen && left > 0 {
		return left
	}
	l.summarize()
	return 0
}

// summarize ends the period, and logs how many lines were left out.
func (l *limitedLog) summarize() {
	l.mu.Lock()
	defer l.mu.Unlock()

	for _, message := range slices.Sorted(maps.Keys(l.tallies)) {
		if t := l.tallies[message]; t.leftOut > 0 {
			l.logger.Log(context.Background(), t.level, "similar lines were left out of the log", "line", message, "count", t.leftOut)
		}
	}
	clear(l.tallies)
}
