package incarnation

import (
	"context"
	"slices"
	"sync"
	"time"

	"holdfast/internal/manager/member/peers"
	"holdfast/internal/manager/member/statedir"
)

const (
	quorumInterval = time.Second            // between two checks for a quorum
	quorumTimeout  = 500 * time.Millisecond // of one
	// maxElection is the longest time without a quorum that does not end a period.
	maxElection = 10 * time.Second
	// quietRecord is how often the end of the present period is recorded while all members are there. Hardly anybody restores such a cluster.
	quietRecord = time.Minute
	maxPeriods  = 32
)

// service knows when a manager had a quorum, also before it was restarted.
type service struct {
	member *peers.Member
	dir    *statedir.Dir

	mu      sync.Mutex
	periods []statedir.Period
	open    bool // the last period is of this process
	unsaved bool // there is a period that is not on disk
}

// load reads the periods of the present incarnation. The state must be loaded. started is when this process began.
func (s *service) load(started time.Time) {
	served, err := s.dir.Served()
	if err != nil {
		s.member.Logger.Warn("could not read the record of when this manager had a quorum", "err", err)
	}
	st := s.member.Store.Status()
	if served.Incarnation != st.Incarnation {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.periods = served.Periods
	if last := &s.periods[len(s.periods)-1]; st.At.After(last.Until) && st.At.Before(started) { // a revision proves a quorum
		last.Until = st.At
	}
}

// check reports whether there is a quorum now, and notes it.
func (s *service) check(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, quorumTimeout)
	defer cancel()
	now := s.member.Clock().Round(0)
	if s.member.Node.ReadIndex(ctx) != nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	last := len(s.periods) - 1
	switch {
	case !s.open || now.Sub(s.periods[last].Until) > maxElection:
		s.periods = append(s.periods[max(0, len(s.periods)-maxPeriods+1):], statedir.Period{From: now, Until: now})
		s.open, s.unsaved = true, true
	case now.After(s.periods[last].Until):
		s.periods[last].Until = now
	}
	return true
}

// adopt adds a period in which another member had a quorum.
func (s *service) adopt(p statedir.Period) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.periods, s.unsaved = slices.Insert(s.periods, 0, p), true
}

func (s *service) list() []statedir.Period {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.periods)
}

// run checks for a quorum and records it, until ctx ends.
func (s *service) run(ctx context.Context) {
	defer s.save(true)
	for recorded := time.Now(); ; {
		changed := s.member.Node.Changed()
		extend := s.check(ctx) && (len(s.member.SilentPeers()) > 0 || time.Since(recorded) >= quietRecord)
		s.save(extend)
		if extend {
			recorded = time.Now()
		}
		select {
		case <-changed:
		case <-time.After(quorumInterval):
		case <-ctx.Done():
			return
		}
	}
}

func (s *service) save(extend bool) {
	s.mu.Lock()
	periods, unsaved, open := slices.Clone(s.periods), s.unsaved, s.open
	s.unsaved = false
	s.mu.Unlock()
	var err error
	switch {
	case unsaved:
		incarnation, _ := s.member.Store.Position()
		err = s.dir.SetServed(statedir.Served{Incarnation: incarnation, Periods: periods})
	case extend && open:
		err = s.dir.ExtendServed(periods[len(periods)-1].Until)
	}
	if err != nil { // a manager with a bad disk stops for better reasons
		s.member.Logger.Debug("could not record that this manager has a quorum", "err", err)
		s.mu.Lock()
		s.unsaved = true
		s.mu.Unlock()
	}
}
