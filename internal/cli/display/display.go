// Package display turns values into the short texts that tables, messages and index keys show, such as a port, an age or a shell word.
package display

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
)

// Word returns the name of an enum value in lower case, with dashes: "running".
func Word(value fmt.Stringer) string {
	return strings.ToLower(strings.ReplaceAll(value.String(), "_", "-"))
}

// ShortImage returns an image without the digest after its tag, or with the beginning of the digest if it has no tag.
func ShortImage(image string) string {
	name, digest, pinned := strings.Cut(image, "@")
	if hasTag := strings.LastIndex(name, ":") > strings.LastIndex(name, "/"); hasTag || !pinned {
		return name
	}
	return name + "@" + digest[:min(len(digest), len("sha256:0123456"))]
}

// Port returns a published port in Docker's notation, such as "80/tcp", or "" if port is 0.
func Port(protocol api.PortConfig_Protocol, port uint32) string {
	if port == 0 {
		return ""
	}
	return fmt.Sprintf("%d/%s", port, Word(protocol))
}

// Time returns a time in RFC 3339, or "" if it is nil or invalid.
func Time(t *types.Timestamp) string {
	at, err := types.TimestampFromProto(t) // fails for nil too
	if err != nil {
		return ""
	}
	return at.UTC().Format(time.RFC3339)
}

// Age returns the time since t, rounded down to one unit: "90s", "5m", "30h", "12d". It
// returns "" if t is nil or invalid.
func Age(t *types.Timestamp, now time.Time) string {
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

// Labels returns labels as k=v, sorted.
func Labels(labels map[string]string) string {
	all := slices.Sorted(maps.Keys(labels))
	for i, key := range all {
		all[i] = key + "=" + labels[key]
	}
	return strings.Join(all, ",")
}
