package certificates

import (
	"maps"
	"slices"
	"sync"
	"time"

	"holdfast/api"
	"holdfast/internal/ca"
)

const (
	// useShare is the part of its lifetime for which a certificate counts as in use after a call. A CI job that runs every week stays visible
	// with a certificate for a month, and a person's certificate for a day is forgotten after some hours.
	useShare = 4
	// handOver keeps two certificates of a user in use while both are used at about the same time, as by two replicas of which only one
	// was renewed.
	handOver = time.Minute
)

// InUse remembers the certificates that users have shown to this manager lately. The zero value is ready to use.
type InUse struct {
	mu       sync.Mutex
	bySerial map[string]Use
}

// Use is a certificate, and when it was last accepted.
type Use struct {
	user, serial string
	Life         ca.Period
	At           time.Time
}

// Note records that a certificate was accepted. It ignores nodes, and calls that another manager has forwarded.
func (s *InUse) Note(who ca.Identity, p ca.Proof, now time.Time) {
	if !who.Role.IsUser() || p.Issued.IsZero() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.bySerial == nil {
		s.bySerial = map[string]Use{}
	}
	if _, isKnown := s.bySerial[p.Serial]; !isKnown {
		s.forgetUnused(now)
	}
	s.bySerial[p.Serial] = Use{user: who.Name, serial: p.Serial, Life: ca.Period{From: p.Issued, Until: p.Expires}, At: now}
}

func (s *InUse) forgetUnused(now time.Time) {
	maps.DeleteFunc(s.bySerial, func(_ string, u Use) bool { return now.Sub(u.At) > u.Life.Until.Sub(u.Life.From)/useShare })
}

// FirstToExpire returns one certificate for each user: the one in use that expires first. A certificate is no longer in use once
// it is revoked, or once its user has gone over to one that lasts longer.
func (s *InUse) FirstToExpire(c *api.Cluster, now time.Time) map[string]Use {
	first := map[string]Use{}
	for user, all := range s.byUser(now) {
		slices.SortFunc(all, func(a, b Use) int { return a.Life.Until.Compare(b.Life.Until) })
		for i, u := range all {
			isReplaced := slices.ContainsFunc(all[i+1:], func(longer Use) bool { return longer.At.Sub(u.At) > handOver })
			if !isReplaced && !isRevoked(c, user, u.serial) {
				first[user] = u
				break
			}
		}
	}
	return first
}

func (s *InUse) byUser(now time.Time) map[string][]Use {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.forgetUnused(now)
	all := map[string][]Use{}
	for _, u := range s.bySerial {
		all[u.user] = append(all[u.user], u)
	}
	return all
}
