package hidden

import (
	"reflect"
	"slices"
	"strings"

	"holdfast/api"
)

// An engine's error can quote any value, whole or in parts, and escaped in any way. A search for the values would miss some, and would
// reveal a value that happens to be a word of the error. The spec may also be gone when a copy of the error is read. So a cause is shown
// only if it is known to quote no value.

// mayQuoteValues reports whether a task has an error from its engine, and a value that this error could quote.
func mayQuoteValues(t *api.Task) (hasValues bool) {
	if t.Status.Err == "" || t.Status.State <= api.TaskState_ASSIGNED { // until then, only the managers write it
		return false
	}

	w := walker{visit: func(f field) {
		value := reflect.Indirect(reflect.ValueOf(f.value))
		hasValues = hasValues || (value.IsValid() && !value.IsZero())
	}}
	w.walk(reflect.ValueOf(&t.Spec), false)
	return hasValues || len(t.LogDriver.GetOptions()) > 0 || len(t.Volumes) > 0
}

// cutEngineError returns the error of a task without a cause that may quote a value: "starting container failed: [holdfast:hidden]".
func cutEngineError(text string) string {
	head, _, hasCause := strings.Cut(text, ": ")
	isSentence := hasCause && consistsOf(head, " ")
	if !isSentence && !hasHarmlessCause(text) {
		return Mark
	}
	return cutReport(text)
}

// cutReport returns the managers' words up to the first cause that may quote a value. They put a colon before an engine's error, and a
// semicolon between two failures.
func cutReport(text string) string {
	var kept strings.Builder
	for part := range strings.SplitAfterSeq(text, ";") {
		if head, _, hasCause := strings.Cut(part, ": "); hasCause && !hasHarmlessCause(part) {
			return kept.String() + head + ": " + Mark // the cause may contain a semicolon, so nothing after it is safe
		}
		kept.WriteString(part)
	}
	return text
}

// hasHarmlessCause reports whether a chain such as "task web.1: task: non-zero exit (1)" leads to a cause that quotes no value.
func hasHarmlessCause(chain string) bool {
	causes := []string{
		"non-zero exit (", "dockerexec: unhealthy", "No such image", "pull access denied", "failed to resolve reference", // of engines
		"exit code ", "its health check", "it did not start", "it ended in", "its node", "no suitable node", "ctl ", // of the managers
	}
	for {
		if slices.ContainsFunc(causes, func(cause string) bool { return strings.HasPrefix(chain, cause) }) {
			return true
		}

		head, rest, hasCause := strings.Cut(chain, ": ")
		if !hasCause || !consistsOf(head, " 0123456789.,_-()") {
			return false
		}
		chain = rest
	}
}

// consistsOf reports whether a text has only letters and some other characters.
func consistsOf(text, others string) bool {
	return strings.Trim(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"+others) == ""
}
