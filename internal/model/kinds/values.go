package kinds

import (
	"slices"

	"holdfast/internal/cli/display"
	"holdfast/internal/cli/holds"
)

// StackLabel is the label whose value is the name of the stack that an object belongs to.
const StackLabel = "com.docker.stack.namespace"

// ImageLabel is the label in which both docker and ctl record the image of a service as the Compose file names it.
const ImageLabel = "com.docker.stack.image"

// FailedUpdateLabel is a label that Docker's clients see on a service whose update has failed. It is never stored.
//
// A deployment must resume the update, and a scaling must not. The label shows which of the two a request is: docker service scale sends
// back the spec that it has read, with the label, while docker stack deploy builds its spec from a file.
const FailedUpdateLabel = "holdfast-update-failed"

// StoppedLabel is a label that Docker's clients see on a service that is stopped. It is never stored. An update without it starts the
// service, for the same reason as with FailedUpdateLabel.
const StoppedLabel = "holdfast.stopped"

// stack is the field of all kinds that can belong to a stack.
func stack[T Typed[T]]() Field[T] {
	return Field[T]{Name: "stack", Values: func(o T) []string { return one(o.Annotated().Labels[StackLabel]) }}
}

func created[T Typed[T]]() Column[T] {
	return Column[T]{"CREATED", holds.Time, func(o T) string { return display.Time(o.GetMeta().CreatedAt) }}
}

func updated[T Typed[T]]() Column[T] {
	return Column[T]{"UPDATED", holds.Time, func(o T) string { return display.Time(o.GetMeta().UpdatedAt) }}
}

// one returns a list with s, or nil if s is empty.
func one(s string) []string {
	if s == "" {
		return nil
	}
	return []string{s}
}

// unique returns n values in order, without duplicates and empty values. The store must not
// index an object twice under the same value.
func unique(n int, at func(int) string) []string {
	if n == 0 {
		return nil
	}
	out := make([]string, 0, n)
	const few = 16 // for so many, searching is faster than a map
	if n <= few {
		for i := range n {
			if v := at(i); v != "" && !slices.Contains(out, v) {
				out = append(out, v)
			}
		}
		return out
	}
	seen := map[string]bool{"": true}
	for i := range n {
		if v := at(i); !seen[v] {
			seen[v], out = true, append(out, v)
		}
	}
	return out
}

// MaxPorts is the number of ports that a service can publish. The usual range of a TURN server, 49152-65535, fits.
const MaxPorts = 20_000
