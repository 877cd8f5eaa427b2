// Package schedule computes when jobs are due.
//
//	zone, err := schedule.Zone("Europe/Berlin")
//	s, err := schedule.Parse("0 3 * * *", zone)
//	next := s.Next(time.Now())
//
// When clocks go forward, a job whose time is left out is due right after. When they go back, it is due only the first time that they show
// its time. A job of every hour is due in each hour that passes.
package schedule

import (
	"errors"
	"fmt"
	"strings"
	"time"
	_ "time/tzdata" // managers also run where no time zones are installed

	"github.com/robfig/cron/v3"

	"holdfast/api"
)

// Schedule says when a job is due.
type Schedule struct {
	cron cron.Schedule
	zone *time.Location
	// hourly says that it goes by the time that passes, and not by the hours that clocks show.
	hourly bool
}

// Of returns the schedule in the spec of a service.
func Of(s *api.Schedule) (*Schedule, error) {
	zone, err := Zone(s.TimeZone)
	if err != nil {
		return nil, err
	}
	return Parse(s.Cron, zone)
}

// Zone returns the time zone with a name of the IANA database. An empty name means UTC.
func Zone(name string) (*time.Location, error) {
	zone, err := time.LoadLocation(name)
	if err != nil || name == "Local" { // that would be another one on each machine
		return nil, fmt.Errorf("there is no time zone %q; use a name such as Europe/Berlin or UTC", name)
	}
	return zone, nil
}

// Parse reads a schedule in cron's format: minute, hour, day of the month, month and day of the week, or a word such as "@daily".
func Parse(text string, zone *time.Location) (*Schedule, error) {
	bad := func(why error) (*Schedule, error) {
		return nil, fmt.Errorf(`%q is not a schedule such as "0 3 * * *" (minute, hour, day, month, weekday with 0 or 7 for Sunday), `+
			`"@daily" or "@every 90m": %w`, text, why)
	}
	named, fields := splitZone(text)
	if strings.Contains(fields, "=") { // the parser would take a time zone from it
		return bad(errors.New("\"=\" is allowed only in a leading CRON_TZ=ZONE"))
	}
	if named != "" {
		own, err := Zone(named)
		if err != nil {
			return bad(err)
		}
		if zone != time.UTC && zone.String() != own.String() {
			return bad(fmt.Errorf("its time zone conflicts with the configured time zone %s", zone))
		}
		zone = own
	}
	parsed, err := cron.ParseStandard(withoutWeekday7(fields))
	if err != nil {
		return bad(plainly(err))
	}
	s := &Schedule{cron: parsed, zone: zone, hourly: true}
	switch c := parsed.(type) {
	case *cron.SpecSchedule:
		if c.Minute == 0 || c.Hour == 0 || c.Dom == 0 || c.Month == 0 || c.Dow == 0 { // such as ","
			return bad(errors.New("one of its fields is empty"))
		}
		const all = 1<<24 - 1
		s.hourly = c.Hour&all == all
	case cron.ConstantDelaySchedule:
		if c.Delay < time.Minute {
			return bad(errors.New("the interval must be at least one minute"))
		}
	}
	if leap := time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC); s.Next(leap).IsZero() {
		return bad(errors.New("no month has such a day"))
	}
	return s, nil
}

// plainly rewords the errors of the cron parser that quote Go's own parsers.
func plainly(err error) error {
	if number, ok := strings.CutPrefix(err.Error(), "failed to parse int from "); ok {
		number, _, _ = strings.Cut(number, ": ")
		return fmt.Errorf("%q is not a valid value for its field", number)
	}
	if strings.HasPrefix(err.Error(), "failed to parse duration ") {
		return errors.New("@every must be followed by a duration with a unit")
	}
	return err
}

// Next returns the first time after another one at which the job is due.
func (s *Schedule) Next(after time.Time) time.Time {
	if s.hourly {
		return s.cron.Next(after.In(s.zone)).UTC()
	}
	for clock := shown(after.In(s.zone)); ; {
		clock = s.cron.Next(clock)
		if clock.IsZero() {
			return clock
		}
		if at := s.when(clock); at.After(after) {
			return at.UTC()
		}
	}
}

// shown returns what a clock shows at a time, as if it was in UTC. There, no hour is left out or comes twice.
func shown(t time.Time) time.Time {
	return time.Date(t.Year(), t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), time.UTC)
}

// when returns the first time at which the clocks of the zone show something, or go past it.
func (s *Schedule) when(clock time.Time) time.Time {
	const day = 24 * time.Hour
	at := func(near time.Time) time.Time {
		_, offset := near.In(s.zone).Zone()
		return clock.Add(-time.Duration(offset) * time.Second).In(s.zone)
	}
	before, after := at(clock.Add(-day)), at(clock.Add(day))
	switch {
	case shown(before).Equal(clock):
		return before
	case shown(after).Equal(clock):
		return after
	}
	change, _ := before.ZoneBounds()
	return change
}
