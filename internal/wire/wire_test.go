package wire_test

import (
	"errors"
	"strings"
	"testing"

	"holdfast/errkind"
	"holdfast/internal/wire"
)

func TestFreshness(t *testing.T) {
	for _, c := range []struct {
		in   string
		want string // "" is an error
	}{
		{"", "linearizable"},
		{"linearizable", "linearizable"},
		{"local", "local"},
		{"min=7", "min=7"},
		{"at=0", "at=0"},
		{"min", ""},
		{"at=", ""},
		{"at=x", ""},
		{"at=-1", ""},
		{"local=3", ""},
		{"stale", ""},
	} {
		f, err := wire.ParseFreshness(c.in)
		switch {
		case c.want == "" && !errkind.Is(err, errkind.Invalid):
			t.Errorf("%q: got %v, %v; want an error", c.in, f, err)
		case c.want != "" && (err != nil || f.String() != c.want):
			t.Errorf("%q: got %v, %v; want %s", c.in, f, err, c.want)
		}
	}
}

// A header that was never escaped is returned unchanged.
func TestUnescapeText(t *testing.T) {
	for header, want := range map[string]string{
		"": "", "100 % sure": "100 % sure", "%": "%", "%4": "%4", "50%zz": "50%zz", "f%C3%BCnf": "fünf", "%25": "%",
	} {
		if got := wire.UnescapeText(header); got != want {
			t.Errorf("%q: got %q, want %q", header, got, want)
		}
	}
}

func TestCheckCaller(t *testing.T) {
	for name, ok := range map[string]bool{
		"ann": true, "Jörg Müller": true, `CORP\ann`: true, "127.0.0.1": true, strings.Repeat("x", 256): true,
		"": false, strings.Repeat("x", 257): false, "a\nb": false, "\x1b[2Jann": false, "ann\u202e": false, "\xff": false,
	} {
		if err := wire.CheckCaller(name); (err == nil) != ok {
			t.Errorf("%q: %v", name, err)
		}
	}
}

func FuzzMetadata(f *testing.F) {
	f.Add("min=7", "1/7", "7.abcdefghijklmnop")
	f.Add("fünf\n100 %, 5%25", "", " ")
	f.Fuzz(func(t *testing.T, read, revision, id string) {
		header := wire.EscapeText(read)
		if again := wire.UnescapeText(header); again != read {
			t.Errorf("%q became %q by %q", read, again, header)
		}
		if strings.ContainsFunc(header, func(r rune) bool { return r < ' ' || r > '~' }) || strings.TrimSpace(header) != header {
			t.Errorf("%q is not a valid header", header)
		}
		if fr, err := wire.ParseFreshness(read); err == nil {
			if again, err := wire.ParseFreshness(fr.String()); err != nil || again != fr {
				t.Errorf("%q: %v became %v, %v", read, fr, again, err)
			}
		}
		if inc, rev, err := wire.ParseRevision(revision); err == nil {
			if i, r, err := wire.ParseRevision(wire.FormatRevision(inc, rev)); err != nil || i != inc || r != rev {
				t.Errorf("%q: %d/%d became %d/%d, %v", revision, inc, rev, i, r, err)
			}
		}
		if seen, err := wire.ParseRequestID(id); err == nil && len(id) > 128 {
			t.Errorf("%q: %d, too long", id, seen)
		}
	})
}

// Clients recognize both errors after a gRPC call, and do not confuse them.
func TestOutcomesCrossTheWire(t *testing.T) {
	forgotten := errkind.Status(wire.ForgottenID(3, 5, 9)).Err()
	broke := errkind.Status(wire.BrokeOff("127.0.0.1:7401", errors.New("reset"))).Err()
	if now, ok := wire.IsForgottenID(forgotten); !ok || now != 9 || wire.IsBrokeOff(forgotten) {
		t.Errorf("%v: revision %d, %t", forgotten, now, ok)
	}
	if _, ok := wire.IsForgottenID(broke); ok || !wire.IsBrokeOff(broke) {
		t.Errorf("%v was not recognized", broke)
	}
}
