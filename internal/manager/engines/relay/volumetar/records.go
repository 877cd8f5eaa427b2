//go:build linux

package volumetar

import (
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// The keys of PAX records that Pack writes.
const (
	keyComment     = "comment"
	keyPath        = "path"
	keyTarget      = "linkpath"
	keySize        = "size"
	keyUID         = "uid"
	keyGID         = "gid"
	keyMtime       = "mtime"
	keyAtime       = "atime"
	keyAccessACL   = "SCHILY.acl.access"
	keyDefaultACL  = "SCHILY.acl.default"
	keySparseMajor = "GNU.sparse.major"
	keySparseMinor = "GNU.sparse.minor"
	keySparseName  = "GNU.sparse.name"
	keySparseSize  = "GNU.sparse.realsize"

	xattrPrefix  = "SCHILY.xattr."
	sparsePrefix = "GNU.sparse."
)

const socketComment = "holdfast socket"

// record is a PAX record. Its form is "LENGTH KEY=VALUE\n", where the length includes its own digits.
type record struct{ key, value string }

func appendRecord(to []byte, key, value string) []byte {
	rest := len(" =\n") + len(key) + len(value)
	length := rest + 1
	for limit := 10; length >= limit; limit *= 10 {
		length++
	}

	to = append(strconv.AppendInt(to, int64(length), 10), ' ')
	to = append(append(to, key...), '=')
	return append(append(to, value...), '\n')
}

// parseRecords appends the records in data to a list.
func parseRecords(to []record, data string) ([]record, error) {
	for data != "" {
		digits, _, _ := strings.Cut(data, " ")
		length, ok := decimal(digits)
		isWhole := ok && length > int64(len(digits)+1) && length <= int64(len(data)) && data[length-1] == '\n'
		if !isWhole {
			return nil, damaged("a PAX record has the wrong length")
		}

		key, value, ok := strings.Cut(data[len(digits)+1:length-1], "=")
		if !ok {
			return nil, damaged("a PAX record has no value")
		}
		to = append(to, record{key, value})
		data = data[length:]
	}
	return to, nil
}

// decimal parses a number without a sign.
func decimal(digits string) (int64, bool) {
	n, err := strconv.ParseUint(digits, 10, 63)
	return int64(n), err == nil
}

const nanosPerSecond = 1_000_000_000

// formatTime returns seconds with a fraction. Before 1970, the fraction counts backward, unlike that of a Timespec.
func formatTime(t unix.Timespec) string {
	var buffer [32]byte
	out := buffer[:0]
	seconds, nanos := t.Unix()
	if seconds < 0 && nanos > 0 {
		out = append(out, '-')
		seconds, nanos = -(seconds + 1), nanosPerSecond-nanos
	}
	out = strconv.AppendInt(out, seconds, 10)

	// The added second keeps the leading zeros, and its digit makes room for the point.
	point := len(out)
	out = strconv.AppendInt(out, nanosPerSecond+nanos, 10)
	out[point] = '.'
	return string(out)
}

func parseTime(value string) (unix.Timespec, bool) {
	value, isNegative := strings.CutPrefix(value, "-")
	whole, fraction, _ := strings.Cut(value, ".")
	seconds, hasSeconds := decimal(whole)
	nanos, hasNanos := decimal((fraction + "000000000")[:9])

	if isNegative {
		seconds = -seconds
		if nanos > 0 {
			seconds, nanos = seconds-1, nanosPerSecond-nanos
		}
	}
	return unix.Timespec{Sec: seconds, Nsec: nanos}, hasSeconds && hasNanos
}

// escapeXattr makes the name of an attribute fit for a key, as GNU tar does.
func escapeXattr(name string) string {
	return strings.ReplaceAll(strings.ReplaceAll(name, "%", "%25"), "=", "%3D")
}

func unescapeXattr(name string) string {
	return strings.ReplaceAll(strings.ReplaceAll(name, "%3D", "="), "%25", "%")
}
