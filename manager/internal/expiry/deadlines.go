package expiry

import (
	"cmp"
	"time"

	"github.com/tidwall/btree"

	"holdfast/api"
	"holdfast/internal/kinds"
)

// deadline says when a resource expires.
type deadline struct {
	id   string
	spec uint64 // revision of the spec whose time to live is counted
	ttl  time.Duration
	at   time.Time
}

// deadlines has the deadlines of one term. The zero value is empty.
type deadlines struct {
	term   uint64
	byID   map[string]deadline
	byTime *btree.BTreeG[deadline]
}

// enter starts all countdowns again if a later term has begun.
func (d *deadlines) enter(term uint64) {
	if term <= d.term && d.byID != nil {
		return
	}
	before := d.byID
	d.term, d.byID = term, map[string]deadline{}
	d.byTime = btree.NewBTreeG(func(a, b deadline) bool { return cmp.Or(a.at.Compare(b.at), cmp.Compare(a.id, b.id)) < 0 })
	for _, one := range before {
		d.start(one)
	}
}

func (d *deadlines) start(one deadline) {
	d.remove(one.id)
	one.at = time.Now().Add(one.ttl)
	d.byID[one.id] = one
	d.byTime.Set(one)
}

func (d *deadlines) remove(id string) {
	if old, ok := d.byID[id]; ok {
		delete(d.byID, id)
		d.byTime.Delete(old)
	}
}

// restart starts the countdown of a resource in full.
func (d *deadlines) restart(r *api.Resource) {
	d.start(deadline{id: r.ID, spec: r.Meta.SpecVersion.Index, ttl: kinds.TTL(r)})
}

// see starts the countdown of a resource, unless it runs for this spec or a later one.
func (d *deadlines) see(r *api.Resource) {
	if d.byID[r.ID].spec < r.Meta.SpecVersion.Index {
		d.restart(r)
	}
}

// forget ends the countdown of a removed resource, unless the resource has been restored since.
func (d *deadlines) forget(r *api.Resource) {
	if d.byID[r.ID].spec <= r.Meta.SpecVersion.Index {
		d.remove(r.ID)
	}
}

// next returns the time until the earliest deadline. ok is false if there is none.
func (d *deadlines) next() (wait time.Duration, ok bool) {
	first, ok := d.byTime.Min()
	if !ok {
		return 0, false
	}
	return time.Until(first.at), true
}

// takeExpired removes the earliest deadline and returns it, if it has passed.
func (d *deadlines) takeExpired() (_ deadline, ok bool) {
	first, ok := d.byTime.Min()
	if !ok || time.Until(first.at) > 0 {
		return deadline{}, false
	}
	d.remove(first.id)
	return first, true
}
