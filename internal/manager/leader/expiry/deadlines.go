package expiry

import (
	"cmp"
	"time"

	"github.com/tidwall/btree"

	"holdfast/api"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// deadline says when a resource expires.
type deadline struct {
	id   string
	spec uint64 // revision of the spec whose time to live is counted
	ttl  time.Duration
	at   time.Time
	due  time.Time // when the time left is recorded next, or else at
}

func deadlineOf(r *api.Resource) deadline {
	return deadline{id: r.ID, spec: r.Meta.SpecVersion.Index, ttl: kinds.TTL(r)}
}

// recordInterval returns the time between two records of the time left. It is more than the third of a time to live after which clients
// renew, so that a short lease that is renewed writes nothing to disk. A long one gets at most 100 records.
func recordInterval(ttl time.Duration) time.Duration {
	return min(ttl/5*2, max(5*time.Minute, ttl/100))
}

// deadlines has the deadlines of one term. The zero value is empty.
type deadlines struct {
	term  uint64
	began time.Time
	byID  map[string]deadline
	byDue *btree.BTreeG[deadline]
}

// enter starts all countdowns again if a later term has begun. tx must be a view of that term.
func (d *deadlines) enter(term uint64, tx store.ReadTx) {
	if term <= d.term && d.byID != nil {
		return
	}
	before := d.byID
	d.term, d.began, d.byID = term, time.Now(), map[string]deadline{}
	d.byDue = btree.NewBTreeG(func(a, b deadline) bool { return cmp.Or(a.due.Compare(b.due), cmp.Compare(a.id, b.id)) < 0 })
	for _, one := range before {
		d.resume(one, tx)
	}
}

// resume starts a countdown with the time that was last recorded as left, or else in full.
func (d *deadlines) resume(one deadline, tx store.ReadTx) {
	left, ok := store.TimeLeft(tx, one.id, one.spec)
	if !ok {
		left = one.ttl
	}
	one.at = time.Now().Add(left)
	d.schedule(one)
}

// restart starts the countdown of a resource in full.
func (d *deadlines) restart(r *api.Resource) {
	one := deadlineOf(r)
	one.at = time.Now().Add(one.ttl)
	d.schedule(one)
}

// schedule adds or replaces a deadline, and sets when it is due next.
func (d *deadlines) schedule(one deadline) {
	d.remove(one.id)
	// The time is rounded up, so that resources with the same time to live share a write.
	interval := recordInterval(one.ttl)
	grain := max(interval/8, time.Millisecond)
	one.due = d.began.Add((time.Since(d.began) + interval + grain - 1).Truncate(grain))
	if one.due.After(one.at) {
		one.due = one.at
	}
	d.byID[one.id] = one
	d.byDue.Set(one)
}

func (d *deadlines) remove(id string) {
	if old, ok := d.byID[id]; ok {
		delete(d.byID, id)
		d.byDue.Delete(old)
	}
}

// see starts the countdown of a resource, unless it runs for this spec or a later one.
func (d *deadlines) see(r *api.Resource, tx store.ReadTx) {
	if d.byID[r.ID].spec < r.Meta.SpecVersion.Index {
		d.resume(deadlineOf(r), tx)
	}
}

// forget ends the countdown of a removed resource, unless the resource has been restored since.
func (d *deadlines) forget(r *api.Resource) {
	if d.byID[r.ID].spec <= r.Meta.SpecVersion.Index {
		d.remove(r.ID)
	}
}

// next returns the time until the next deadline is due. ok is false if there is none.
func (d *deadlines) next() (wait time.Duration, ok bool) {
	first, ok := d.byDue.Min()
	if !ok {
		return 0, false
	}
	return time.Until(first.due), true
}

// takeDue removes a deadline that is due, and returns it.
func (d *deadlines) takeDue() (_ deadline, ok bool) {
	first, ok := d.byDue.Min()
	if !ok || time.Until(first.due) > 0 {
		return deadline{}, false
	}
	d.remove(first.id)
	return first, true
}
