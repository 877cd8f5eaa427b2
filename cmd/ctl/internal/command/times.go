package command

import (
	"regexp"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/cli"
	"holdfast/internal/cli/duration"
)

// ParseTime returns the time that an argument stands for: today, yesterday, 2h (ago), 3d, 15:04, 2006-01-02, or one that docker takes.
func (e *Env) ParseTime(text string) (time.Time, error) {
	at, ok := ParseTime(text, e.Clock())
	if !ok { // where a number is no revision, it needs no @
		at, ok = parseUnix("@" + text)
	}
	if !ok {
		return at, cli.Usagef("%q is not a time such as yesterday, 2h or 2006-01-02", text)
	}
	return at, nil
}

// ParseTime returns the time that a text stands for. One without a zone is in that of now.
func ParseTime(text string, now time.Time) (time.Time, bool) {
	text = strings.TrimSpace(text)
	if d, ok := parseAge(text); ok {
		return now.Add(-d), true
	}
	if at, ok := parseUnix(text); ok {
		return at, true
	}
	const date = "2006-01-02"
	switch {
	case strings.EqualFold(text, "today"):
		text = now.Format(date)
	case strings.Index(text, ":") <= len("15") && strings.Contains(text, ":"): // a time of today
		text = now.Format(date) + "T" + text
	}
	text = strings.Replace(strings.ToUpper(text), " ", "T", 1)
	for _, clock := range []string{"", "T15", "T15:04", "T15:04:05"} { // seconds may have a fraction
		for _, zone := range []string{"", "Z07:00", "Z0700", "Z07", " Z07:00", " Z0700"} {
			if at, err := time.ParseInLocation(date+clock+zone, text, now.Location()); err == nil {
				return at, true
			}
		}
	}
	return time.Time{}, false
}

func parseAge(text string) (time.Duration, bool) {
	const day = 24 * time.Hour
	if strings.EqualFold(text, "yesterday") {
		return day, true
	}
	d, err := duration.Parse(text)
	return d, err == nil && d >= 0 && text != "0" // docker takes 0 for the beginning of 1970
}

// parseUnix reads seconds since 1970, after an @.
func parseUnix(text string) (time.Time, bool) {
	parts := regexp.MustCompile(`^@(\d{1,11})(?:\.(\d{1,9}))?$`).FindStringSubmatch(text)
	if parts == nil {
		return time.Time{}, false
	}
	const digits = 9
	seconds, _ := strconv.ParseInt(parts[1], 10, 64) // the pattern has checked both
	nanoseconds, _ := strconv.ParseInt(parts[2]+strings.Repeat("0", digits-len(parts[2])), 10, 64)
	return time.Unix(seconds, nanoseconds), true
}
