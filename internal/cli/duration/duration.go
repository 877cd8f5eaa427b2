// Package duration declares the flags of ctl and managerd that take a duration. They accept days and weeks beside Go's units, as in 30d, 2w
// or 1d12h. A day always has 24 hours.
//
//	duration.Var(cmd.Flags(), &ttl, "ttl", 24*time.Hour, "how long the certificate is valid")
package duration

import (
	"fmt"
	"math"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/pflag"
)

// Var declares a flag, as pflag's DurationVar does.
func Var(flags *pflag.FlagSet, target *time.Duration, name string, byDefault time.Duration, usage string) {
	*target = byDefault
	flags.Var((*value)(target), name, usage)
}

// Flag declares a flag and returns its variable, as pflag's Duration does.
func Flag(flags *pflag.FlagSet, name string, byDefault time.Duration, usage string) *time.Duration {
	target := new(time.Duration)
	Var(flags, target, name, byDefault, usage)
	return target
}

// Parse is time.ParseDuration with the additional units d and w.
func Parse(text string) (time.Duration, error) {
	return time.ParseDuration(InGoUnits(text))
}

// InGoUnits converts the days and weeks in a text, for a parser that knows only Go's units. It leaves the rest of the text as it is, and
// returns the whole text unchanged if the result would not be a duration.
func InGoUnits(text string) string {
	// Each match is a number with its whole unit, so that the d in "1ds" is not taken for days.
	converted := regexp.MustCompile(`[\d.]+[^\d.]+`).ReplaceAllStringFunc(text, convert)
	if _, err := time.ParseDuration(converted); err != nil {
		return text
	}
	return converted
}

// convert returns a number of days or weeks in nanoseconds. It does not change other units, or a number that is invalid or too large.
func convert(part string) string {
	const day, week = 24, 7 * 24
	for unit, hours := range map[string]int64{"d": day, "w": week} {
		number, hasUnit := strings.CutSuffix(part, unit)
		asHours, err := time.ParseDuration(number + "h")
		if hasUnit && err == nil && int64(asHours) <= math.MaxInt64/hours {
			return fmt.Sprintf("%dns", int64(asHours)*hours)
		}
	}
	return part
}

// value implements pflag.Value.
type value time.Duration

func (v *value) Set(text string) error {
	d, err := Parse(text)
	if err == nil {
		*v = value(d)
	}
	return err
}

func (v *value) String() string { return time.Duration(*v).String() }

// Type returns the name of pflag's own type, with which these flags were released.
func (*value) Type() string { return "duration" }
