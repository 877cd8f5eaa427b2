package duration

import (
	"testing"
	"time"

	"github.com/spf13/pflag"
)

func TestDaysAndWeeks(t *testing.T) {
	const day = 24 * time.Hour
	for text, want := range map[string]time.Duration{
		"30d":     30 * day,
		"2w":      14 * day,
		"1d12h":   36 * time.Hour,
		"12h1d":   36 * time.Hour,
		"1w1d1ms": 8*day + time.Millisecond,
		"1.5d":    36 * time.Hour,
		".5w":     84 * time.Hour,
		"-1d1h":   -25 * time.Hour,
		"0d":      0,
		"106751d": 106751 * day,
	} {
		if got, err := Parse(text); err != nil || got != want {
			t.Errorf("%q: got %v, %v; want %v", text, got, err, want)
		}
	}
}

// These texts are valid in Go already, or must stay invalid.
func TestOtherTextsParseAsInGo(t *testing.T) {
	for _, text := range []string{
		"0", "+0", "90s", "1h30m", "-1.5h", "1µs", "2562047h47m16.854775807s",
		"", "d", ".d", "1", "1d1", "1ds", "1dd", "1md", "1 d", "1day", "1D", "1d-1h", "1..5d", "never", "106752d", "15251w", "106751d1d",
	} {
		want, wantErr := time.ParseDuration(text)
		if got, err := Parse(text); got != want || (err == nil) != (wantErr == nil) {
			t.Errorf("%q: got %v, %v; want %v, %v", text, got, err, want, wantErr)
		}
		if got := InGoUnits(text); got != text {
			t.Errorf("%q was converted to %q", text, got)
		}
	}
}

func TestFlag(t *testing.T) {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	ttl := Flag(flags, "ttl", time.Hour, "")
	if shown := flags.Lookup("ttl").DefValue; *ttl != time.Hour || shown != "1h0m0s" {
		t.Errorf("the default is %v, and is shown as %q", *ttl, shown)
	}
	if err := flags.Parse([]string{"--ttl", "2d"}); err != nil || *ttl != 48*time.Hour {
		t.Errorf("got %v, %v", *ttl, err)
	}
}
