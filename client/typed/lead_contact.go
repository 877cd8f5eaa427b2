package typed

import (
	"log/slog"
	"sync"
	"time"
)

// contactPatience is how long a candidate waits for an answer before it logs that. An election among the managers takes less.
const contactPatience = 5 * time.Second

// contactLog logs when a candidate has lost contact with the managers, and when it has contact again. Without that, a candidate with a
// wrong address would look like one that waits for its turn.
type contactLog struct {
	election string

	mu       sync.Mutex
	timer    *time.Timer // nil unless the candidate waits for an answer
	cause    error       // the last error of this wait, or nil
	isLogged bool
}

// await notes that the candidate waits for an answer. cause is why the last attempt has failed, or nil.
func (l *contactLog) await(cause error) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if cause != nil {
		l.cause = cause
	}
	if l.timer == nil {
		l.timer = time.AfterFunc(contactPatience, l.warn)
	}
}

func (l *contactLog) warn() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.timer == nil { // the answer has just arrived
		return
	}

	details := []any{"election", l.election}
	if l.cause != nil {
		details = append(details, "err", l.cause)
	}
	slog.Warn("the candidate gets no answer from the managers, and keeps trying", details...)
	l.isLogged = true
}

// confirm notes that a manager has answered.
func (l *contactLog) confirm() {
	if l.close() {
		slog.Info("the candidate has reached the managers", "election", l.election)
	}
}

// close ends the wait, and reports whether it was logged.
func (l *contactLog) close() (wasLogged bool) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.timer != nil {
		l.timer.Stop()
	}
	wasLogged = l.isLogged
	l.timer, l.cause, l.isLogged = nil, nil, false
	return wasLogged
}
