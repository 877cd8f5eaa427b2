package changelog

import "time"

// Retention says how much history to keep. A zero field sets no limit.
type Retention struct {
	Revisions int
	Recent    time.Duration // revisions that are younger stay, even if there are too many
	Bytes     int           // of changes
	Age       time.Duration
}

// Exceeded reports whether a log is more than 5% over the limit for its length or size.
func (r Retention) Exceeded(log *Log) bool {
	over := func(n, limit int) bool { return limit > 0 && n > limit+limit/20 }
	if over(log.bytes, r.Bytes) || !over(log.count, r.Revisions) {
		return over(log.bytes, r.Bytes)
	}
	return log.stamp(log.Last()).time().Sub(log.stamp(log.floor+1).time()) >= r.Recent+r.Recent/20
}

// Excess returns the revision up to which a log must be compacted to fit the limits, or 0. It tolerates an excess of 5%. The time of a
// revision counts as wrong if it is more than maxSkew after now.
func (r Retention) Excess(log *Log, now time.Time, maxSkew time.Duration) uint64 {
	ageOf := log.ages(now, maxSkew)
	old := func(revision uint64, age time.Duration) bool { return r.Age > 0 && ageOf(revision) > age }
	if log.count == 0 || !r.Exceeded(log) && !old(log.floor+1, r.Age+r.Age/20) {
		return 0
	}
	// Find the first entry to keep: those before it are too many, too large or too old. All may be too old, or the last one too large.
	first := log.floor + 1
	for count, bytes := log.count, log.bytes; count > 0; count-- {
		few := r.Revisions == 0 || count <= r.Revisions || ageOf(first) < r.Recent
		if few && (r.Bytes == 0 || bytes <= r.Bytes) && !old(first, r.Age) {
			break
		}
		bytes -= int(log.stamp(first).size)
		first++
	}
	if first == log.floor+1 {
		return 0
	}
	return first - 1
}

// ages returns a function for the age of each revision, which must be asked in ascending order. A revision with a time in the future
// is as old as the next one with a possible time. Otherwise it would keep itself and all later ones from being compacted.
func (l *Log) ages(now time.Time, maxSkew time.Duration) func(revision uint64) time.Duration {
	next := uint64(0)
	return func(revision uint64) time.Duration {
		for next = max(next, revision); next <= l.Last(); next++ {
			if at := l.stamp(next).time(); at.Sub(now) <= maxSkew {
				return now.Sub(at)
			}
		}
		return 0
	}
}
