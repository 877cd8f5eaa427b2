package cli

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"time"

	"holdfast/errkind"
	"holdfast/internal/cli/display"
)

// Exit codes.
const (
	ExitOK         = 0
	ExitFailed     = 1
	ExitUsage      = 2
	ExitNotAllowed = 4
	ExitNoAnswer   = 5 // no leader, unknown outcome, no answer in time, or no connection
	ExitConflict   = 6 // already exists, changed in the meantime, or refused
	ExitNotFound   = 7

	// Exit codes of commands that compare, such as diff. A failure must not look like a difference.
	ExitDifferent  = 1
	ExitDiffFailed = 8
)

// UsageError reports a wrong command line.
type UsageError struct {
	Msg  string
	Hint string
}

// Usagef returns a UsageError.
func Usagef(format string, args ...any) *UsageError {
	return &UsageError{Msg: fmt.Sprintf(format, args...)}
}

// Error returns the message.
func (e *UsageError) Error() string { return e.Msg }

// Different is returned by a comparison that found differences. It only sets the exit code;
// Report prints nothing for it.
type Different struct{}

// Error implements error.
func (Different) Error() string { return "there are differences" }

// ExitStatus is the exit code of a command that has run in a container. Report prints nothing for it.
type ExitStatus int

// Error implements error.
func (s ExitStatus) Error() string { return fmt.Sprintf("exit status %d", int(s)) }

// Exited returns the error that makes a program exit with a code, which is nil for 0.
func Exited(code int) error {
	if code == ExitOK {
		return nil
	}
	return ExitStatus(code)
}

// DiffError reports that a comparison failed.
type DiffError struct{ Err error }

// Error implements error.
func (e *DiffError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *DiffError) Unwrap() error { return e.Err }

// Compared converts the error of a comparison, so that ExitCode returns the exit code for comparisons.
func Compared(err error) error {
	_, different := errors.AsType[Different](err)
	_, usage := errors.AsType[*UsageError](err)
	if err == nil || different || usage {
		return err
	}
	return &DiffError{Err: err}
}

// Detailed is an error with further lines, which Report prints below it.
type Detailed struct {
	Err   error
	Lines []string
}

// Error returns the message and the details on one line.
func (e *Detailed) Error() string {
	return display.OneLine(append([]string{e.Err.Error()}, e.Lines...))
}

// Unwrap returns the error without the details.
func (e *Detailed) Unwrap() error { return e.Err }

// Errors are the errors of a command that continued after the first one.
type Errors []error

// Error returns all messages, one per line.
func (e Errors) Error() string { return errors.Join(e...).Error() }

// Unwrap returns all errors.
func (e Errors) Unwrap() []error { return e }

// ExitCode returns the exit code for err. If err holds several errors, the first one decides.
func ExitCode(err error) int {
	if err == nil {
		return ExitOK
	}
	if all, ok := errors.AsType[Errors](err); ok && len(all) > 0 {
		return ExitCode(all[0])
	}
	if status, ok := errors.AsType[ExitStatus](err); ok {
		return int(status)
	}
	if _, ok := errors.AsType[*UsageError](err); ok {
		return ExitUsage
	}
	if _, ok := errors.AsType[Different](err); ok {
		return ExitDifferent
	}
	if _, ok := errors.AsType[*DiffError](err); ok {
		return ExitDiffFailed
	}
	switch errkind.Of(err) {
	case errkind.NotFound:
		return ExitNotFound
	case errkind.Exists, errkind.OutOfSequence, errkind.Refused:
		return ExitConflict
	case errkind.NoLeader, errkind.UnknownOutcome, errkind.DeadlineReached:
		return ExitNoAnswer
	case errkind.NotAllowed, errkind.Unauthenticated:
		return ExitNotAllowed
	}
	return ExitFailed
}

// Report prints err as a line "error: …", followed by a line "hint: …" if there is a hint. It
// prints each of several errors.
func Report(w io.Writer, err error) {
	_, isStatus := errors.AsType[ExitStatus](err)
	if _, isDifferent := errors.AsType[Different](err); isDifferent || isStatus || err == nil {
		return
	}
	if all, ok := errors.AsType[Errors](err); ok {
		for _, one := range all {
			Report(w, one)
		}
		return
	}
	hint := errkind.Hint(err)
	if usage, ok := errors.AsType[*UsageError](err); ok {
		hint = usage.Hint
	}
	var details []string
	if detailed, ok := err.(*Detailed); ok { //nolint:errorlint // the text of an error that wraps it already has the details
		err, details = detailed.Err, detailed.Lines
	}

	shown := func(text string) string {
		if IsTerminal(w) && !IsQuoted(text) {
			text = ForPeople(text, time.Now())
		}
		return Clean(text)
	}

	// Other errors may name an ID because its beginning is not enough, or because the user has typed it.
	message := withoutKeys(err.Error())
	if IsTerminal(w) && errkind.Is(err, errkind.Exists) {
		message = regexp.MustCompile(`( is [0-9a-z]{12})[0-9a-z]{13}$`).ReplaceAllString(message, "$1")
	}

	// If stderr cannot be written to, there is no other place to report that.
	fmt.Fprintf(w, "error: %s\n", shown(message)) //nolint:errcheck // see above
	for _, line := range details {
		fmt.Fprintf(w, "  %s\n", shown(line)) //nolint:errcheck // see above
	}
	if hint != "" {
		fmt.Fprintf(w, "hint: %s\n", shown(withoutKeys(hint))) //nolint:errcheck // see above
	}
}

// Quote marks a line of a container's output in an explanation, so that it cannot pass for one of ctl.
const Quote = "| "

// IsQuoted reports whether a line of an explanation comes from a container.
func IsQuoted(line string) bool { return strings.HasPrefix(line, Quote) }
