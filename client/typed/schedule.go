package typed

import (
	"container/heap"
	fifo "container/list"
	"strings"
	"time"
)

// The pause before a name is reconciled again after a failure doubles between these bounds.
const (
	minBackoff = 50 * time.Millisecond
	maxBackoff = time.Minute
)

// trigger is a reason to reconcile a name. A greater one includes the effect of a lesser one.
type trigger int

const (
	noTrigger      trigger = iota
	initialTrigger         // an item existed when the loop began, or at a resync
	sourceTrigger          // something that the item depends on has changed
	specTrigger            // the item itself is new, gone or in a new generation
)

// lane is one of the queues of a schedule. The lanes take turns, so that none of them starves.
type lane int

const (
	changeLane lane = iota
	initialLane
	retryLane
	laneCount
)

// phase is the state of a name in a schedule.
type phase int

const (
	phaseQueued  phase = iota // it waits in a lane for a worker
	phaseRunning              // its call occupies a worker
	phaseOverdue              // its call has outlasted the timeout, and no longer occupies a worker
	phaseDelayed              // it waits for the end of a backoff, or of the delay of Again
	phaseParked               // its call has failed for good, so it waits for a trigger
)

// policy configures a schedule.
type policy struct {
	workers int
	timeout time.Duration // of a call; 0 or less means none
	// inOrder selects the rules of Cache.Reconcile: there is only one lane, and every trigger cuts a backoff short.
	inOrder bool
}

// schedule decides which name is reconciled when. It is a state machine without goroutines, locks or a clock.
//
//	from              event                       to
//	unknown           add                         queued
//	queued            start                       running
//	running           advance, at the timeout     overdue
//	running, overdue  finish, with success        unknown
//	running, overdue  finish, with Permanent      parked
//	running, overdue  finish, otherwise           delayed
//	delayed           advance, at its time        queued
//	delayed, parked   add                         queued; see add for the backoff after a failure
//
// A trigger that arrives during a call takes effect after finish. So a name never has two calls at once, in whatever case it is spelled.
type schedule struct {
	policy

	slots   map[string]*slot // by name in lower case
	lanes   [laneCount]fifo.List
	turn    lane // the lane that start tries first
	alarms  alarms
	calls   map[*slot]time.Time // the running and overdue calls, with their start times
	busy    int                 // the number of occupied workers
	failing int                 // the number of slots whose last call has failed
}

// slot is what a schedule knows about a name.
type slot struct {
	name     string // as it was last spelled
	phase    phase
	failures int       // the number of calls that have failed in a row
	failedAt time.Time // the end of the last of them
	pending  trigger   // the greatest trigger since its call began

	lane  lane          // while it is queued
	place *fifo.Element // in that lane

	due   time.Time // the timeout of its call, or the end of its delay; zero if it is not in the alarms
	index int       // in the alarms
}

func newSchedule(p policy) *schedule {
	return &schedule{policy: p, slots: map[string]*slot{}, calls: map[*slot]time.Time{}}
}

// add asks for a call for a name. Requests that wait for the same call are merged.
func (s *schedule) add(name string, why trigger) {
	if s.inOrder {
		why = specTrigger
	}
	to := changeLane
	if why == initialTrigger {
		to = initialLane
	}

	one, isKnown := s.slots[strings.ToLower(name)]
	if !isKnown {
		one = &slot{name: name}
		s.slots[strings.ToLower(name)] = one
		s.enqueue(one, to)
		return
	}

	one.name = name
	switch {
	case one.phase == phaseRunning, one.phase == phaseOverdue:
		one.pending = max(one.pending, why)
	case one.phase == phaseParked:
		s.enqueue(one, to)
	case one.failures > 0 && one.phase == phaseDelayed && why == sourceTrigger:
		// The failing call may itself have changed the source, so a pause must remain.
		s.alarms.cancel(one)
		s.alarms.set(one, one.failedAt.Add(minBackoff))
	case one.failures > 0 && why != specTrigger: // the retry will see the change
	case one.phase == phaseDelayed:
		s.alarms.cancel(one)
		s.enqueue(one, to)
	case to == changeLane && one.lane != changeLane:
		s.lanes[one.lane].Remove(one.place)
		s.enqueue(one, to)
	}
}

func (s *schedule) enqueue(one *slot, to lane) {
	if s.inOrder {
		to = changeLane
	}
	one.phase = phaseQueued
	one.lane, one.place = to, s.lanes[to].PushBack(one)
}

// start returns the next name to call, which the caller must pass to finish. ok is false if no name is queued, or no worker is free.
func (s *schedule) start(now time.Time) (name string, ok bool) {
	if s.busy >= s.workers {
		return "", false
	}

	for range laneCount {
		from := &s.lanes[s.turn]
		s.turn = (s.turn + 1) % laneCount
		if from.Len() == 0 {
			continue
		}

		one, _ := from.Remove(from.Front()).(*slot)
		one.phase, one.pending = phaseRunning, noTrigger
		s.calls[one] = now
		s.busy++
		if s.timeout > 0 {
			s.alarms.set(one, now.Add(s.timeout))
		}
		return one.name, true
	}
	return "", false
}

// finish records the result of a call. It returns the delay that the result asks for, and whether the result is a failure.
func (s *schedule) finish(name string, result error, now time.Time) (delay time.Duration, failed bool) {
	one := s.slots[strings.ToLower(name)]
	if one.phase == phaseRunning {
		s.busy--
	}
	delete(s.calls, one)
	s.alarms.cancel(one)

	delay, isAgain := onlyAgain(result)
	failed = result != nil && !isAgain
	s.countFailure(one, failed)
	if failed {
		const enoughDoublings = 20 // far more would overflow
		delay, one.failedAt = min(minBackoff<<min(one.failures-1, enoughDoublings), maxBackoff), now
	}

	switch {
	case result == nil:
		delete(s.slots, strings.ToLower(name))
	case isPermanent(result):
		one.phase = phaseParked
	default:
		one.phase = phaseDelayed
		s.alarms.set(one, now.Add(delay))
	}
	if one.pending != noTrigger {
		s.add(one.name, one.pending)
	}
	return delay, failed
}

// countFailure extends or ends the series of failures of a name.
func (s *schedule) countFailure(one *slot, failed bool) {
	if one.failures > 0 {
		s.failing--
	}
	if !failed {
		one.failures = 0
		return
	}
	one.failures++
	s.failing++
}

// advance queues the names whose delay has ended, and frees the workers of the calls that have timed out. It returns the names of those.
func (s *schedule) advance(now time.Time) (overdue []string) {
	for len(s.alarms) > 0 && !s.alarms[0].due.After(now) {
		one := s.alarms[0]
		s.alarms.cancel(one)
		if one.phase == phaseDelayed {
			s.enqueue(one, retryLane)
			continue
		}

		one.phase = phaseOverdue
		s.busy--
		overdue = append(overdue, one.name)
	}
	return overdue
}

// nextAlarm returns when advance must be called next, or the zero time if nothing waits for a time.
func (s *schedule) nextAlarm() time.Time {
	if len(s.alarms) == 0 {
		return time.Time{}
	}
	return s.alarms[0].due
}

// gauges returns the fields of Stats that describe the present.
func (s *schedule) gauges(now time.Time) Stats {
	stats := Stats{Running: len(s.calls), Failing: s.failing}
	for i := range s.lanes {
		stats.Queued += s.lanes[i].Len()
	}
	for _, began := range s.calls {
		stats.OldestCall = max(stats.OldestCall, now.Sub(began))
	}
	return stats
}

// alarms is a heap of the slots that wait for a time, with the earliest one first.
type alarms []*slot

func (a *alarms) set(one *slot, due time.Time) {
	one.due = due
	heap.Push(a, one)
}

// cancel removes the alarm of a slot, if it has one.
func (a *alarms) cancel(one *slot) {
	if !one.due.IsZero() {
		heap.Remove(a, one.index)
		one.due = time.Time{}
	}
}

func (a *alarms) Len() int { return len(*a) }

func (a *alarms) Less(i, j int) bool { return (*a)[i].due.Before((*a)[j].due) }

func (a *alarms) Swap(i, j int) {
	all := *a
	all[i], all[j] = all[j], all[i]
	all[i].index, all[j].index = i, j
}

func (a *alarms) Push(value any) {
	one, _ := value.(*slot)
	one.index = len(*a)
	*a = append(*a, one)
}

func (a *alarms) Pop() any {
	last := len(*a) - 1
	one := (*a)[last]
	(*a)[last] = nil
	*a = (*a)[:last]
	return one
}
