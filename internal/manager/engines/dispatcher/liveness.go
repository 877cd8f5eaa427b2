package dispatcher

import (
	"sync"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/rules/nodecache"
	"holdfast/manager/state/store"
)

const (
	// The leader looks at the clock every checkInterval. If more than longestGap has passed, it was paused or could not commit, and the
	// silence was its own.
	checkInterval = 500 * time.Millisecond
	longestGap    = 2 * time.Second
	// reconnectTime covers the longest backoff of an engine that has found no manager, which is 8 seconds.
	reconnectTime = 10 * time.Second
	// catchUpTime is how long an engine may take to report what has become of its tasks, once it has a session.
	catchUpTime = 3 * time.Second
)

// liveness is what the leader knows of the heartbeats of READY workers.
type liveness struct {
	nodes nodecache.Cache

	mu      sync.Mutex
	workers map[string]silence // by node ID
	checked time.Time          // zero if there were no workers at the last check
}

// silence is how long a worker has not been heard.
type silence struct {
	since  time.Time     // in the future during a grace period
	period time.Duration // that the worker was told
	// first and last are when the leader has heard the worker's session in this term, and has stored what came with that. They may be zero.
	first, last time.Time
}

// hear notes the heartbeats in a report. period is that of the cluster.
func (l *liveness) hear(reports []*holdfast.NodeReport, period time.Duration, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.workers == nil {
		l.workers = map[string]silence{}
	}
	for _, r := range reports {
		s := l.workers[r.NodeID]
		s.since, s.period = now, periodOr(r.Period, period)
		if r.Description != nil { // a session begins
			s.first, s.last = time.Time{}, time.Time{}
		}
		l.workers[r.NodeID] = s
	}
}

// stored notes that a report which was heard at some time is in the store.
func (l *liveness) stored(reports []*holdfast.NodeReport, heard time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range reports {
		s, known := l.workers[r.NodeID]
		if !known {
			continue
		}
		if s.first.IsZero() {
			s.first = heard
		}
		s.last = heard
		l.workers[r.NodeID] = s
	}
}

// confirmed implements Leader.Confirmed.
func (l *liveness) confirmed(id string) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.workers[id]
	if s.last.Sub(s.first) < catchUpTime {
		return time.Time{}
	}
	return s.last
}

// connectedFor implements Leader.ConnectedFor. It is not 0 once the engine was heard.
func (l *liveness) connectedFor(id string) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.workers[id]
	if s.first.IsZero() {
		return 0
	}
	return max(s.last.Sub(s.first), time.Nanosecond)
}

// interrupted notes a check, and reports whether the one before was too long ago.
func (l *liveness) interrupted(now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	last := l.checked
	l.checked = now
	return !last.IsZero() && now.Sub(last) > longestGap
}

// track makes the READY workers in the store the ones that are watched. Those that were not heard yet get a grace period, in which they can
// find a manager; with afresh, all do. period is that of the cluster, which they may have been told meanwhile.
func (l *liveness) track(tx store.ReadTx, period time.Duration, now time.Time, afresh bool) {
	nodes := l.nodes.All(tx)

	l.mu.Lock()
	defer l.mu.Unlock()
	workers := map[string]silence{}
	for _, n := range nodes {
		s, heard := l.workers[n.ID]
		becomesReady := heard && now.Sub(s.since) < s.period // the write may not be committed yet
		if n.ManagerStatus != nil || n.Status.State != api.NodeStatus_READY && !becomesReady {
			continue
		}
		if !heard || afresh {
			s.period = max(period, periodOr(n.Status.HeartbeatPeriod, s.period))
			s.since = now.Add(max(missedBeats*s.period, reconnectTime))
			s.first, s.last = time.Time{}, time.Time{}
		}
		workers[n.ID] = s
	}
	l.workers = workers
}

// expire forgets and returns the workers that have missed too many heartbeats, and reports whether others are left.
func (l *liveness) expire(now time.Time) (gone []string, more bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, s := range l.workers {
		if now.Sub(s.since) >= missedBeats*s.period {
			gone = append(gone, id)
			delete(l.workers, id)
		}
	}
	if len(l.workers) == 0 {
		l.checked = time.Time{}
	}
	return gone, len(l.workers) > 0
}

// alive reports whether a worker was heard since it last expired.
func (l *liveness) alive(id string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, heard := l.workers[id]
	return heard
}
