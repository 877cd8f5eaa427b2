package display

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/docker/go-units"
)

// Size returns a number of bytes with a binary unit, such as "256 MiB".
func Size[N int | int64 | uint64](bytes N) string {
	const base = 1024
	return units.CustomSize("%.4g %s", float64(bytes), base, []string{"B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"})
}

// CPUs returns billionths of a processor as processors, such as "0.5 CPUs".
func CPUs(nano int64) string {
	const one = 1e9
	if nano == one {
		return "1 CPU"
	}
	return strconv.FormatFloat(float64(nano)/one, 'f', -1, 64) + " CPUs"
}

// Duration returns a duration as a flag takes it, without the units that are zero: "30d", "1h30m" or "1.5s".
func Duration(d time.Duration) string {
	const day = 24 * time.Hour
	if d >= 2*day && d%day == 0 {
		return fmt.Sprintf("%dd", d/day)
	}

	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}

// Count returns a number with a noun that has a regular plural: "1 task" or "2 tasks".
func Count[N int | int32 | uint32 | uint64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// And joins words as a sentence does: "a", "a and b", or "a, b and c".
func And(words []string) string {
	last := len(words) - 1
	if last < 1 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:last], ", ") + " and " + words[last]
}

// Some is And for at most limit words. It counts the others: "a, b and 3 more".
func Some(words []string, limit int) string {
	if more := len(words) - limit; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(words[:limit], ", "), more)
	}
	return And(words)
}
