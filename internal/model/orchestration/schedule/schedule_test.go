package schedule_test

import (
	"strings"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/schedule"
)

func TestNext(t *testing.T) {
	for _, c := range []struct{ name, cron, zone, after, want string }{
		{"each minute", "* * * * *", "", "2026-05-01T10:00:00Z", "2026-05-01T10:01:00Z 2026-05-01T10:02:00Z"},
		{"in UTC by default", "0 3 * * *", "", "2026-05-01T10:00:00Z", "2026-05-02T03:00:00Z 2026-05-03T03:00:00Z"},
		{"in another zone", "0 3 * * *", "Europe/Berlin", "2026-05-01T10:00:00Z", "2026-05-02T01:00:00Z 2026-05-03T01:00:00Z"},
		{"with its own zone", "CRON_TZ=Europe/Berlin 0 3 * * *", "", "2026-05-01T10:00:00Z", "2026-05-02T01:00:00Z 2026-05-03T01:00:00Z"},
		{"Sunday as 7", "0 3 * * 7", "", "2026-05-01T10:00:00Z", "2026-05-03T03:00:00Z 2026-05-10T03:00:00Z"},
		{"a range to 7", "0 3 * * 6-7", "", "2026-05-01T10:00:00Z", "2026-05-02T03:00:00Z 2026-05-03T03:00:00Z"},
		{"steps that miss 7", "0 3 * * 4-7/2", "", "2026-05-01T10:00:00Z", "2026-05-02T03:00:00Z 2026-05-07T03:00:00Z"},
		{"a word", "@monthly", "Asia/Tokyo", "2026-05-01T10:00:00Z", "2026-05-31T15:00:00Z 2026-06-30T15:00:00Z"},
		{"a pause", "@every 90m", "", "2026-05-01T10:00:00.2Z", "2026-05-01T11:30:00Z 2026-05-01T13:00:00Z"},
		{"only in leap years", "0 0 29 2 *", "", "2026-05-01T10:00:00Z", "2028-02-29T00:00:00Z 2032-02-29T00:00:00Z"},

		// On 2026-03-29, clocks in Berlin go from 02:00 to 03:00, which is 01:00 UTC.
		{"a time that is left out", "30 2 * * *", "Europe/Berlin", "2026-03-28T12:00:00Z", "2026-03-29T01:00:00Z 2026-03-30T00:30:00Z"},
		{"several that are left out", "*/20 2 * * *", "Europe/Berlin", "2026-03-29T00:00:00Z", "2026-03-29T01:00:00Z 2026-03-30T00:00:00Z"},
		{"the time right after", "0 3 * * *", "Europe/Berlin", "2026-03-28T12:00:00Z", "2026-03-29T01:00:00Z 2026-03-30T01:00:00Z"},
		{"every hour, with one left out", "30 * * * *", "Europe/Berlin", "2026-03-29T00:00:00Z", "2026-03-29T00:30:00Z 2026-03-29T01:30:00Z"},
		// In New York they do so on 2026-03-08, which is 07:00 UTC.
		{"left out west of Greenwich", "30 2 * * *", "America/New_York", "2026-03-08T05:00:00Z", "2026-03-08T07:00:00Z 2026-03-09T06:30:00Z"},

		// On 2026-10-25, clocks in Berlin go from 03:00 to 02:00, which is 01:00 UTC.
		{"a time that comes twice", "30 2 * * *", "Europe/Berlin", "2026-10-24T12:00:00Z", "2026-10-25T00:30:00Z 2026-10-26T01:30:00Z"},
		{"between the two", "30 2 * * *", "Europe/Berlin", "2026-10-25T01:10:00Z", "2026-10-26T01:30:00Z 2026-10-27T01:30:00Z"},
		{"every hour, with one twice", "30 * * * *", "Europe/Berlin", "2026-10-25T00:00:00Z", "2026-10-25T00:30:00Z 2026-10-25T01:30:00Z"},
		{"twice west of Greenwich", "30 1 * * *", "America/New_York", "2026-11-01T04:00:00Z", "2026-11-01T05:30:00Z 2026-11-02T06:30:00Z"},
	} {
		s, err := schedule.Of(&api.Schedule{Cron: c.cron, TimeZone: c.zone})
		if err != nil {
			t.Errorf("%s: %v", c.name, err)
			continue
		}
		at, err := time.Parse(time.RFC3339, c.after)
		if err != nil {
			t.Fatal(err)
		}
		first := s.Next(at)
		if got := first.Format(time.RFC3339) + " " + s.Next(first).Format(time.RFC3339); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}

// Each run comes after the one before it, whatever the clocks do, and a job of each day runs once on each day.
func TestEveryDayOnce(t *testing.T) {
	for _, zone := range []string{"Europe/Berlin", "America/New_York", "Australia/Lord_Howe", "Africa/Cairo", "America/Havana", "Asia/Kathmandu"} {
		for _, cron := range []string{"0 0 * * *", "30 0 * * *", "15 1 * * *", "30 2 * * *", "0 3 * * *"} {
			s, err := schedule.Of(&api.Schedule{Cron: cron, TimeZone: zone})
			if err != nil {
				t.Fatal(err)
			}
			at, runs := time.Date(2026, time.January, 1, 12, 0, 0, 0, time.UTC), 0
			for end := at.AddDate(2, 0, 0); ; runs++ {
				next := s.Next(at)
				if !next.After(at) {
					t.Fatalf("%s in %s: after %v comes %v", cron, zone, at, next)
				}
				if at = next; !at.Before(end) {
					break
				}
			}
			if runs != 2*365 {
				t.Errorf("%s in %s: %d runs in two years", cron, zone, runs)
			}
		}
	}
}

func TestRefused(t *testing.T) {
	for _, c := range []struct{ cron, zone, want string }{
		{"", "", "empty"},
		{"0 3 * *", "", "expected exactly 5 fields, found 4"},
		{"0 0 3 * * *", "", "expected exactly 5 fields, found 6"},
		{"61 * * * *", "", "above maximum (59)"},
		{"0 3 * * 8", "", "0 or 7 for Sunday"},
		{", 3 * * *", "", "fields is empty"},
		{"@noon", "", "@noon"},
		{"@every 10s", "", "must be at least one minute"},
		{"TZ=UTC", "", "only in a leading CRON_TZ=ZONE"},
		{"TZ=UTC 0 3 * * *", "Asia/Tokyo", "conflicts with the configured time zone"},
		{"CRON_TZ=Local 0 3 * * *", "", "no time zone"},
		{"0 0 30 2 *", "", "no month has such a day"},
		{"0 3 * * *", "Berlin", "Europe/Berlin"},
		{"0 3 * * *", "Local", "Europe/Berlin"},
		{"0 3 * * *", "../etc/passwd", "Europe/Berlin"},
	} {
		if _, err := schedule.Of(&api.Schedule{Cron: c.cron, TimeZone: c.zone}); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q in %q: %v, want %q", c.cron, c.zone, err, c.want)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, text := range []string{"0 3 * * *", "@every 1h", "*/5 1-4,7 * jan MON", "TZ= "} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		s, err := schedule.Parse(text, time.UTC)
		if err != nil {
			return
		}
		now := time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC)
		if next := s.Next(now); !next.After(now) {
			t.Errorf("%q: after %v comes %v", text, now, next)
		}
	})
}
