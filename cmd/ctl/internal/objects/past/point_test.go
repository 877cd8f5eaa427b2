package past

import (
	"testing"
	"time"

	"holdfast/cmd/ctl/internal/command"
)

func TestParseTime(t *testing.T) {
	zone := time.FixedZone("there", 3600)
	now := time.Date(2026, 5, 20, 13, 30, 0, 0, zone)
	for text, want := range map[string]time.Time{
		"yesterday":            now.AddDate(0, 0, -1),
		"90m":                  now.Add(-90 * time.Minute),
		"3d":                   now.AddDate(0, 0, -3),
		"2w":                   now.AddDate(0, 0, -14),
		"08:15":                time.Date(2026, 5, 20, 8, 15, 0, 0, zone),
		"2026-05-01":           time.Date(2026, 5, 1, 0, 0, 0, 0, zone),
		"2026-05-01 07:05":     time.Date(2026, 5, 1, 7, 5, 0, 0, zone),
		"2026-05-01T07:05":     time.Date(2026, 5, 1, 7, 5, 0, 0, zone),
		"2026-05-01T07:05:09Z": time.Date(2026, 5, 1, 7, 5, 9, 0, time.UTC),
	} {
		if got, ok := command.ParseTime(text, now); !ok || !got.Equal(want) {
			t.Errorf("%s is %v, %t, want %v", text, got, ok, want)
		}
	}
	for _, text := range []string{"", "x", "-2h", "d", "-1d", "99999999d", "2026-13-01", "25:00", "1.5"} {
		if at, ok := command.ParseTime(text, now); ok {
			t.Errorf("%q is %v", text, at)
		}
	}
}

func TestPoint(t *testing.T) {
	for text, ok := range map[string]bool{"12": true, "v3": true, "2h": true, "v0": false, "vx": false, "-1": false} {
		p := Point{clock: time.Now, versions: true}
		if err := p.Set(text); (err == nil) != ok {
			t.Errorf("%q: %v", text, err)
		}
	}
	if err := (&Point{clock: time.Now}).Set("v3"); err == nil {
		t.Error("a version was accepted where no object is named")
	}
}
