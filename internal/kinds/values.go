package kinds

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
)

// StackLabel is the label whose value is the name of the stack that an object belongs to.
const StackLabel = "com.docker.stack.namespace"

// stack is the field of all kinds that can belong to a stack.
func stack[T Typed[T]]() Field[T] {
	return Field[T]{Name: "stack", Values: func(o T) []string { return one(o.Annotated().Labels[StackLabel]) }}
}

func created[T Typed[T]]() Column[T] {
	return Column[T]{"CREATED", func(o T) string { return FormatTime(o.GetMeta().CreatedAt) }}
}

func updated[T Typed[T]]() Column[T] {
	return Column[T]{"UPDATED", func(o T) string { return FormatTime(o.GetMeta().UpdatedAt) }}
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

// ShortImage returns an image without the digest after its tag, or with the beginning of the digest if it has no tag.
func ShortImage(image string) string {
	name, digest, pinned := strings.Cut(image, "@")
	if hasTag := strings.LastIndex(name, ":") > strings.LastIndex(name, "/"); hasTag || !pinned {
		return name
	}
	return name + "@" + digest[:min(len(digest), len("sha256:0123456"))]
}

// MaxPorts is the number of ports that a service can publish. The usual range of a TURN server, 49152-65535, fits.
const MaxPorts = 20_000

// Word returns the name of an enum value in lower case, with dashes: "running".
func Word(value fmt.Stringer) string {
	return strings.ToLower(strings.ReplaceAll(value.String(), "_", "-"))
}

// Port returns a published port in Docker's notation, such as "80/tcp", or "" if port is 0.
func Port(protocol api.PortConfig_Protocol, port uint32) string {
	if port == 0 {
		return ""
	}
	return fmt.Sprintf("%d/%s", port, Word(protocol))
}

// FormatTime returns a time in RFC 3339, or "" if it is nil or invalid.
func FormatTime(t *types.Timestamp) string {
	at, err := types.TimestampFromProto(t) // fails for nil too
	if err != nil {
		return ""
	}
	return at.UTC().Format(time.RFC3339)
}

// FormatAge returns the time since t, rounded down to one unit: "90s", "5m", "30h", "12d". It
// returns "" if t is nil or invalid.
func FormatAge(t *types.Timestamp, now time.Time) string {
	at, err := types.TimestampFromProto(t)
	if err != nil {
		return ""
	}
	age := max(0, now.Sub(at)) // the clocks may differ
	const day = 24 * time.Hour
	switch {
	case age < 2*time.Minute:
		return fmt.Sprintf("%ds", age/time.Second)
	case age < 2*time.Hour:
		return fmt.Sprintf("%dm", age/time.Minute)
	case age < 2*day:
		return fmt.Sprintf("%dh", age/time.Hour)
	}
	return fmt.Sprintf("%dd", age/day)
}
