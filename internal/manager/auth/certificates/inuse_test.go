package certificates

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/internal/ca"
)

func TestInUse(t *testing.T) {
	const hour = time.Hour
	begin := time.Unix(1_700_000_000, 0)
	lives := map[string]time.Duration{"day": 24 * hour, "week": 168 * hour, "month": 720 * hour} // by serial number
	type call struct {
		user, serial string
		at           time.Duration
	}
	type serials = map[string]string // by user
	for name, c := range map[string]struct {
		calls   []call
		records []*api.ClientCertificate
		now     time.Duration
		want    serials
	}{
		"no calls": {},
		"two users": {
			calls: []call{{"ci", "day", 0}, {"jane", "week", hour}}, now: hour, want: serials{"ci": "day", "jane": "week"},
		},
		"a quarter of its life unused": {calls: []call{{"ci", "day", 0}}, now: 6 * hour, want: serials{"ci": "day"}},
		"unused for longer":            {calls: []call{{"ci", "day", 0}}, now: 6*hour + 1},
		"used again":                   {calls: []call{{"ci", "day", 0}, {"ci", "day", 5 * hour}}, now: 10 * hour, want: serials{"ci": "day"}},
		"expired in use":               {calls: []call{{"ci", "day", 23 * hour}}, now: 25 * hour, want: serials{"ci": "day"}},
		"replaced":                     {calls: []call{{"ci", "day", 0}, {"ci", "week", handOver + 1}}, now: hour, want: serials{"ci": "week"}},
		"one of two replicas renewed":  {calls: []call{{"ci", "day", 0}, {"ci", "week", handOver}}, now: hour, want: serials{"ci": "day"}},
		"replaced by a shorter one":    {calls: []call{{"ci", "week", 0}, {"ci", "day", hour}}, now: hour, want: serials{"ci": "day"}},
		"replaced twice": {
			calls: []call{{"ci", "day", 0}, {"ci", "week", hour}, {"ci", "month", 2 * hour}}, now: 2 * hour, want: serials{"ci": "month"},
		},
		"revoked": {
			calls: []call{{"ci", "day", 0}, {"ci", "week", 0}}, records: []*api.ClientCertificate{{Name: "ci", Serial: "day", Revoked: true}},
			want: serials{"ci": "week"},
		},
		"revoked by name": {calls: []call{{"ci", "day", 0}}, records: []*api.ClientCertificate{{Name: "ci", Revoked: true}}},
		"replaced by one that was revoked": {
			calls: []call{{"ci", "day", 0}, {"ci", "week", hour}}, records: []*api.ClientCertificate{{Name: "ci", Serial: "week", Revoked: true}},
			now: hour,
		},
	} {
		var s InUse
		for _, call := range c.calls {
			proof := ca.Proof{Serial: call.serial, Issued: begin, Expires: begin.Add(lives[call.serial])}
			s.Note(ca.Identity{Name: call.user, Role: ca.Scoped}, proof, begin.Add(call.at))
		}
		want := map[string]ca.Period{}
		for user, serial := range c.want {
			want[user] = ca.Period{From: begin, Until: begin.Add(lives[serial])}
		}
		got := s.FirstToExpire(&api.Cluster{ClientCertificates: c.records}, begin.Add(c.now))
		if !maps.EqualFunc(got, want, func(u Use, life ca.Period) bool { return u.Life == life }) {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}

func TestInUseCountsOnlyUsersOfThisManager(t *testing.T) {
	now := time.Unix(1_700_000_000, 0)
	for role, want := range map[ca.Role]int{ca.Admin: 1, ca.Viewer: 1, ca.Scoped: 1, ca.Manager: 0, ca.Worker: 0} {
		var s InUse
		s.Note(ca.Identity{Name: "direct", Role: role}, ca.Proof{Serial: "1", Issued: now, Expires: now.Add(time.Hour)}, now)
		s.Note(ca.Identity{Name: "forwarded", Role: role}, ca.Proof{Serial: "2", Expires: now.Add(time.Hour)}, now)
		if got := s.FirstToExpire(nil, now); len(got) != want {
			t.Errorf("%s: got %v", role, got)
		}
	}
}

// A manager whose metrics nobody reads must forget certificates, too.
func TestInUseIsBounded(t *testing.T) {
	var s InUse
	for i := range 100 {
		now := time.Unix(1_700_000_000, 0).Add(time.Duration(i) * time.Hour)
		s.Note(ca.Identity{Name: "ci", Role: ca.Scoped}, ca.Proof{Serial: fmt.Sprint(i), Issued: now, Expires: now.Add(time.Hour)}, now)
	}
	if len(s.bySerial) != 1 {
		t.Errorf("%d certificates are remembered", len(s.bySerial))
	}
}
