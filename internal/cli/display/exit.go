package display

import "strings"

// An engine reports the end of a container in these words. Docker's clients get them unchanged.
const (
	nonZeroExit = "task: non-zero exit ("
	unhealthy   = "dockerexec: unhealthy container"
)

// IsUnhealthy reports whether the error of a task says that its engine has stopped it because of its health check.
func IsUnhealthy(err string) bool { return strings.HasSuffix(err, unhealthy) }

// ExitCode returns the exit code with which the error of a task begins, and the rest of the error. ok is false if there is no code.
func ExitCode(err string) (code, rest string, ok bool) {
	after, isExit := strings.CutPrefix(err, nonZeroExit)
	code, rest, isClosed := strings.Cut(after, ")")
	return code, rest, isExit && isClosed
}

// PlainExits rewrites an engine's words for the end of a container, wherever a text quotes them.
func PlainExits(text string) string {
	const healthCheck = "its health check failed"

	var plain strings.Builder
	for {
		begin := strings.Index(text, nonZeroExit)
		code, rest, ok := ExitCode(text[max(begin, 0):])
		if !ok {
			return plain.String() + strings.ReplaceAll(text, unhealthy, healthCheck)
		}

		// The code of an unhealthy container only tells how the engine has stopped it.
		plain.WriteString(text[:begin])
		if after, isUnhealthy := strings.CutPrefix(rest, ": "+unhealthy); isUnhealthy {
			plain.WriteString(healthCheck)
			text = after
		} else {
			plain.WriteString("exit code " + code)
			text = rest
		}
	}
}
