package follow

import (
	"slices"
	"sync"

	"holdfast/api"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// asked has the changes that were sent to the swarm and are not stored here yet, with those who have asked for them. The swarm's log does
// not say who has changed something.
type asked struct {
	mu  sync.Mutex
	all []*question
}

type question struct {
	change  state.Change // New is as it was sent, but for its ID if it is new
	request state.Request
}

// add notes a change until the returned function is called.
func (a *asked) add(c state.Change, r state.Request) (forget func()) {
	q := &question{c, state.Request{Caller: r.Caller, Message: r.Message}}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.all = append(a.all, q)
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.all = slices.DeleteFunc(a.all, func(other *question) bool { return other == q })
	}
}

// requestOf returns the request that has led to the changes of an entry, as far as it is known. a may be nil.
func (a *asked) requestOf(actions []api.StoreAction) state.Request {
	if a != nil {
		a.mu.Lock()
		defer a.mu.Unlock()
		for i := range actions {
			for _, q := range a.all {
				if q.matches(&actions[i]) {
					return q.request
				}
			}
		}
	}
	return state.Request{Caller: Caller}
}

func (q *question) matches(a *api.StoreAction) bool {
	o := a.Value()
	if o == nil || a.Action != q.change.Action() || store.KindOf(o).Number != q.change.Kind {
		return false
	}
	if q.change.Old != nil && o.GetID() != q.change.Old.GetID() {
		return false
	}
	return q.change.New == nil || q.change.New.SameSpec(o)
}
