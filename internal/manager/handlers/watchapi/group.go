package watchapi

import (
	"cmp"
	"slices"

	"holdfast/api/holdfast"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/selector"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// group holds the watchers of a stream that are at the same position. It finds those that a change may concern by
// kind and, for watchers with a cue, by the values of that cue.
type group struct {
	members  int
	tables   map[holdfast.Kind]*members
	changes  uint64         // number of changes read; it identifies the current one
	interest store.Interest // changes that wake the stream
}

// maxValues is how many exact values of a kind can wake a stream. With more of them, every change of the kind does. A selector's
// largest set must fit.
const maxValues = selector.MaxValues

// members are the watchers of one kind.
type members struct {
	any   []member                       // watchers whose filters must be tested one by one
	exact map[string]map[string][]member // by index and value
}

// member is a watcher with its filter and its cue for the kind.
type member struct {
	w   *watcher
	t   query.Filter
	cue store.Cue
}

func (g *group) add(w *watcher) {
	g.members++
	for i, t := range w.tables {
		if g.tables == nil {
			g.tables = map[holdfast.Kind]*members{}
		}
		kind := t.Table.Kind()
		if g.tables[kind] == nil {
			g.tables[kind] = &members{}
		}
		g.tables[kind].add(member{w, t, w.cues[i]})
	}
	g.setInterest()
}

// setInterest updates the changes that wake the stream.
func (g *group) setInterest() {
	g.interest = store.Interest{}
	for kind, m := range g.tables {
		values := m.values(kind)
		if len(m.any) > 0 || len(values) > maxValues {
			g.interest.Kinds |= store.Kinds(kind)
			continue
		}
		g.interest.Values = append(g.interest.Values, values...)
	}
}

// interestOf returns the changes that may concern one watcher.
func interestOf(w *watcher) store.Interest {
	var alone group
	alone.add(w)
	return alone.interest
}

// values returns the exact values that the watchers select. It stops once there are more than maxValues.
func (m *members) values(kind holdfast.Kind) (all []store.Value) {
	for index, byValue := range m.exact {
		for value := range byValue {
			all = append(all, store.Value{Kind: kind, Index: index, Value: value})
			if len(all) > maxValues {
				return all
			}
		}
	}
	return all
}

func (m *members) add(one member) {
	index, values := one.cue.Index, one.cue.Values
	if index == "" {
		m.any = append(m.any, one)
		return
	}
	if m.exact == nil {
		m.exact = map[string]map[string][]member{}
	}
	if m.exact[index] == nil {
		m.exact[index] = map[string][]member{}
	}
	for _, value := range values {
		m.exact[index][value] = append(m.exact[index][value], one)
	}
}

func (g *group) remove(w *watcher) {
	g.members--
	for i, t := range w.tables {
		m := g.tables[t.Table.Kind()]
		m.remove(member{w, t, w.cues[i]})
		if len(m.any) == 0 && len(m.exact) == 0 {
			delete(g.tables, t.Table.Kind())
		}
	}
	g.setInterest()
}

func (m *members) remove(one member) {
	without := func(all []member) []member {
		return slices.DeleteFunc(all, func(o member) bool { return o.w == one.w })
	}
	index, values := one.cue.Index, one.cue.Values
	if index == "" {
		m.any = without(m.any)
		return
	}
	for _, value := range values {
		if left := without(m.exact[index][value]); len(left) > 0 {
			m.exact[index][value] = left
		} else {
			delete(m.exact[index], value)
		}
	}
	if len(m.exact[index]) == 0 {
		delete(m.exact, index)
	}
}

// dispatch adds the events of a revision to the watchers that it concerns. It returns the watchers that got their
// first ones, in the order of their IDs.
func (g *group) dispatch(e store.Entry, large *largeRevisions) []*watcher {
	var touched []*watcher
	for i, plain := range large.changes(e, g.interest) {
		g.changes++
		m := g.tables[plain.Kind]
		if m == nil {
			continue
		}
		c := &change{Change: plain, encoded: e.Encoded(i)}
		m.each(plain, func(one member) {
			if one.w.change == g.changes || e.Revision() <= one.w.at {
				return
			}
			one.w.change = g.changes
			had := len(one.w.events)
			one.w.see(c, one.t)
			if had == 0 && len(one.w.events) > 0 {
				touched = append(touched, one.w)
			}
		})
	}
	slices.SortFunc(touched, func(a, b *watcher) int { return cmp.Compare(a.id, b.id) })
	return touched
}

// each calls see with each member that a change may concern, possibly more than once.
func (m *members) each(c state.Change, see func(member)) {
	for _, one := range m.any {
		see(one)
	}
	for index, byValue := range m.exact {
		for _, o := range [...]state.Object{c.Old, c.New} {
			if o == nil {
				continue
			}
			var values []string
			for _, members := range byValue {
				values = members[0].t.Table.Values(index, o)
				break
			}
			for _, value := range values {
				for _, one := range byValue[value] {
					see(one)
				}
			}
		}
	}
}
