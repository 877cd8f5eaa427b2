package compose

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/compose-spec/compose-go/v2/types"
	gogo "github.com/gogo/protobuf/types"
)

// firstError keeps the first error of a conversion, so that all fields of a message can be
// converted in one expression.
type firstError struct {
	err error
}

func (f *firstError) fail(format string, args ...any) {
	if f.err == nil {
		f.err = fmt.Errorf(format, args...)
	}
}

// period converts a duration. nil means that it is not set.
func (f *firstError) period(path string, d *types.Duration) *gogo.Duration {
	if d == nil {
		return nil
	}
	if *d < 0 {
		f.fail("%s: %s is negative", path, time.Duration(*d))
	}
	return gogo.DurationProto(time.Duration(*d))
}

// periodOrNone converts a duration. 0 means that it is not set.
func (f *firstError) periodOrNone(path string, d types.Duration) *gogo.Duration {
	if d == 0 {
		return nil
	}
	return f.period(path, &d)
}

// boolean converts a label. It is false if it is not set.
func (f *firstError) boolean(path, text string) bool {
	b, err := strconv.ParseBool(text)
	if err != nil && text != "" {
		f.fail("%s: %q is neither true nor false", path, text)
	}
	return b
}

// within checks the maximum of a number.
func (f *firstError) within(path string, n, most uint64) uint64 {
	if n > most {
		f.fail("%s: %d is more than %d", path, n, most)
	}
	return n
}

// bytes checks a number of bytes.
func (f *firstError) bytes(path string, n types.UnitBytes) int64 {
	if n < 0 {
		f.fail("%s: %d is negative", path, int64(n))
	}
	return int64(n)
}

// maxCPUs is far more than any machine has, and small enough that a float64 is exact to a billionth.
const maxCPUs = 1 << 20

// nanoCPUs converts a number of CPUs. It needs the value from the file, because compose-go
// stores it as a float32, which is not precise enough.
func (f *firstError) nanoCPUs(path string, raw any) int64 {
	if raw == nil {
		return 0
	}
	n, err := strconv.ParseFloat(fmt.Sprint(raw), 64)
	if err != nil || !(n >= 0 && n <= maxCPUs) {
		f.fail("%s: %v is not a number of CPUs", path, raw)
		return 0
	}
	nano := math.Round(n * 1e9)
	if math.Abs(n*1e9-nano) > 0.01 {
		f.fail("%s: %v has more than 9 decimal places", path, raw)
	}
	return int64(nano)
}

// choose returns the value for a word.
func choose[V any](f *firstError, path, word string, values map[string]V) V {
	v, ok := values[word]
	if !ok {
		var known []string
		for _, k := range sortedKeys(values) {
			if k != "" {
				known = append(known, k)
			}
		}
		f.fail("%s: %q is not one of %s", path, word, strings.Join(known, ", "))
	}
	return v
}
