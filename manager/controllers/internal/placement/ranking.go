package placement

import (
	"cmp"
	"container/heap"
	"time"

	"holdfast/api"
)

// ranking chooses nodes for many tasks, one after another. The result is that of choose, but for the tasks of one service, which mostly follow
// one another, it looks at all nodes only once.
type ranking struct {
	all  []*host
	now  time.Time
	like *api.Task // the task that was placed last, if fit is for others like it, too
	fit  best
	why  string // there is no node for tasks like that
}

// choose returns the best node for a task, or says why there is none. The caller then adds the task to that node, and to no other.
func (r *ranking) choose(t *api.Task) (*host, string) {
	if t.NodeID != "" || len(t.Spec.Placement.GetPreferences()) > 0 { // the order of all nodes changes with each task
		r.like = nil
		return choose(r.all, t, r.now)
	}
	if r.like == nil || versionOf(r.like) != versionOf(t) || !r.like.Spec.Equal(&t.Spec) || !r.like.Endpoint.Equal(t.Endpoint) {
		r.like, r.why = t, ""
		r.fit = best{compare: safest(r.all, t, r.now)}
		for _, h := range r.all {
			if h.refuses(t) == "" {
				r.fit.hosts = append(r.fit.hosts, h)
			}
		}
		heap.Init(&r.fit)
	} else if r.fit.Len() > 0 {
		heap.Fix(&r.fit, 0) // it has got a task since
	}
	for r.fit.Len() > 0 {
		if h := r.fit.hosts[0]; h.refuses(t) == "" {
			return h, ""
		}
		heap.Pop(&r.fit)
	}
	if r.why == "" {
		_, r.why = choose(r.all, t, r.now)
	}
	return nil, r.why
}

// best is a heap of nodes. The first is the best one.
type best struct {
	hosts   []*host
	compare func(a, b *host) int
}

func (b *best) Len() int { return len(b.hosts) }

func (b *best) Less(i, j int) bool {
	x, y := b.hosts[i], b.hosts[j]
	return cmp.Or(b.compare(x, y), cmp.Compare(x.node.ID, y.node.ID)) < 0
}

func (b *best) Swap(i, j int) { b.hosts[i], b.hosts[j] = b.hosts[j], b.hosts[i] }

func (b *best) Push(h any) { b.hosts = append(b.hosts, h.(*host)) } //nolint:errcheck,forcetypeassert // only heap calls it

func (b *best) Pop() any {
	last := b.hosts[len(b.hosts)-1]
	b.hosts = b.hosts[:len(b.hosts)-1]
	return last
}
