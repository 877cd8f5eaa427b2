package certificates

import (
	"maps"
	"slices"
	"sync"
	"time"

	"holdfast/api"
	"holdfast/ca"
)

const (
	// useShare is the part of its lifetime for which a certificate counts as in use after a call. A CI job that runs every week stays visible
	// with a certificate for a month, and a person's certificate for a day is forgotten after some hours.
	useShare = 4
	// handOver keeps two certificates of a user in use while both are used at about the same time, as by two replicas of which one was renewed.
	handOver = time.Minute
)

// InUse remembers the certificates that users have shown to this manager lately. The zero value is ready to use.
type InUse struct {
	mu       sync.Mutex
	bySerial map[string]use
}

// use is a certificate, and when it was last accepted.
type use struct {
	user, serial string
	life         ca.Period
	at           time.Time
}

// Note records that a certificate was accepted. It ignores nodes, and calls that another manager has forwarded.
func (s *InUse) Note(who ca.Identity, p ca.Proof, now time.Time) {
	if !who.Role.IsUser() || p.Issued.IsZero() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.bySerial == nil {
		s.bySerial = map[string]use{}
	}
	if _, isKnown := s.bySerial[p.Serial]; !isKnown {
		s.forgetUnused(now)
	}
	s.bySerial[p.Serial] = use{user: who.Name, serial: p.Serial, life: ca.Period{From: p.Issued, Until: p.Expires}, at: now}
}

func (s *InUse) forgetUnused(now time.Time) {
	maps.DeleteFunc(s.bySerial, func(_ string, u use) bool { return now.Sub(u.at) > u.life.Until.Sub(u.life.From)/useShare })
}

// FirstToExpire returns the life of one certificate for each user: the one in use that expires first. A certificate is no longer in use once
// it is revoked, or once its user has gone over to one that lasts longer.
func (s *InUse) FirstToExpire(c *api.Cluster, now time.Time) map[string]ca.Period {
	first := map[string]ca.Period{}
	for user, all := range s.byUser(now) {
		slices.SortFunc(all, func(a, b use) int { return a.life.Until.Compare(b.life.Until) })
		for i, u := range all {
			isReplaced := slices.ContainsFunc(all[i+1:], func(longer use) bool { return longer.at.Sub(u.at) > handOver })
			if !isReplaced && !isRevoked(c, user, u.serial) {
				first[user] = u.life
				break
			}
		}
	}
	return first
}

func (s *InUse) byUser(now time.Time) map[string][]use {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.forgetUnused(now)
	all := map[string][]use{}
	for _, u := range s.bySerial {
		all[u.user] = append(all[u.user], u)
	}
	return all
}
