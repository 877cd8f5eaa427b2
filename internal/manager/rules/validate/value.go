package validate

import (
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/errkind"
	"holdfast/internal/model/errcode"
)

// Enum refuses a value that the enum does not define.
func Enum[E ~int32](path string, value E, names map[int32]string) error {
	if _, ok := names[int32(value)]; !ok {
		return errkind.Field(path, "has the unknown value %d", value)
	}
	return nil
}

// Duration refuses a negative duration. Nil is allowed.
func Duration(path string, d *types.Duration) error {
	_, err := ParseDuration(path, d)
	return err
}

// checkProbeTime refuses a duration between 0 and 1 ms.
func checkProbeTime(path string, d *types.Duration) error {
	v, err := ParseDuration(path, d)
	if err == nil && v != 0 && v < time.Millisecond {
		return errkind.Field(path, "is %v, must be 0 or at least 1ms", v)
	}
	return err
}

// ParseDuration returns a duration, or 0 for nil. It refuses a negative one.
func ParseDuration(path string, d *types.Duration) (time.Duration, error) {
	if d == nil {
		return 0, nil
	}
	v, err := types.DurationFromProto(d)
	if err != nil {
		return 0, errkind.Field(path, "is not a duration: %d s and %d ns", d.Seconds, d.Nanos)
	}
	if v < 0 {
		return 0, errcode.Negative.At(path, v)
	}
	return v, nil
}

// Check is one check of a list that ends at the first error.
type Check func() error

// First returns the error of the first check that fails.
func First(checks ...Check) error {
	for _, c := range checks {
		if err := c(); err != nil {
			return err
		}
	}
	return nil
}
