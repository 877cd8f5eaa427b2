package ownership_test

import (
	"fmt"
	"maps"
	"slices"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/kinds"
)

// This file draws the transactions of the model test. It uses few names, so that they meet often.

func (m *model) chance(percent int) bool { return m.random.IntN(100) < percent }

func (m *model) drawKey() string {
	return fmt.Sprintf("%c/%d", "ab"[m.random.IntN(2)], m.random.IntN(7))
}

func (m *model) drawClient() client {
	switch {
	case m.chance(15):
		return client{isOlder: true}
	case m.chance(15):
		return client{writes: "b"}
	}
	return client{}
}

// drawTransaction returns a restore, or up to three operations on different names.
func (m *model) drawTransaction(who client) (operations []*holdfast.Operation) {
	ids := slices.Sorted(maps.Keys(m.world.previous))
	if len(ids) > 0 && m.chance(10) {
		return []*holdfast.Operation{restore(m.world.previous[ids[m.random.IntN(len(ids))]], 0)}
	}

	used := map[string]bool{}
	for len(used) == 0 || (len(used) < 3 && m.chance(25)) {
		key := m.drawKey()
		if !used[key] {
			used[key], operations = true, append(operations, m.drawOperations(who, key)...)
		}
	}
	return operations
}

func (m *model) drawOperations(who client, key string) []*holdfast.Operation {
	r := m.world.items[key]
	switch {
	case r == nil:
		return []*holdfast.Operation{add(key, m.drawEdits(who, item(key))...)}
	case !m.chance(m.removals):
		return []*holdfast.Operation{update(r, m.drawEdits(who, r)...)}
	case m.chance(10):
		return []*holdfast.Operation{purge(r)}
	case m.chance(10):
		return []*holdfast.Operation{remove(r), add(key)}
	}
	return []*holdfast.Operation{remove(r)}
}

func (m *model) drawEdits(who client, r *api.Resource) []edit {
	edits := []edit{value(fmt.Sprint(m.random.IntN(100)))}
	if m.chance(m.leases) {
		edits = append(edits, withTTL)
	} else if m.chance(40) {
		edits = append(edits, func(r *api.Resource) { r.TTL, r.SessionID = nil, "" })
	}

	// A scope hides sessions, which the model does not predict.
	session := m.world.items[m.drawKey()]
	if who.writes == "" && session.GetTTL() != nil && session.ID != r.ID && m.chance(50) {
		edits = append(edits, func(r *api.Resource) { r.SessionID = session.ID })
	}

	switch {
	case who.isOlder && (r.ID != "" || m.chance(80)):
		return append(edits, func(r *api.Resource) { r.Owner, r.Finalizers, r.DeletedAt = "", nil, nil })
	}
	return append(edits, m.drawOwnership(r)...)
}

func (m *model) drawOwnership(r *api.Resource) (edits []edit) {
	if r.ID == "" || m.chance(30) {
		edits = append(edits, ownedBy(m.drawOwner()))
	}

	switch {
	case kinds.IsDeleting(r) && m.chance(60):
		edits = append(edits, releaseAll)
	case m.chance(30):
		choices := [][]string{nil, {"f"}, {"f"}, {"g"}, {"f", "g"}, {"g", children}}
		edits = append(edits, finalizers(choices[m.random.IntN(len(choices))]...))
	case m.chance(2):
		edits = append(edits, func(r *api.Resource) { r.DeletedAt = nil })
	case m.chance(2) && !kinds.IsDeleting(r):
		edits = append(edits, func(r *api.Resource) { r.DeletedAt = &types.Timestamp{Seconds: 1} })
	}
	return edits
}

// drawOwner prefers the end of the longest chain, because chains of the maximum length would hardly ever arise otherwise.
func (m *model) drawOwner() (key string) {
	switch {
	case m.chance(15):
		return ""
	case m.chance(40):
		return m.drawKey()
	}

	for _, other := range m.world.keys() {
		if !kinds.Expires(m.world.items[other]) && len(m.world.chain(other)) > len(m.world.chain(key)) {
			key = other
		}
	}
	return key
}

// releaseAll releases all finalizers that a client can release.
func releaseAll(r *api.Resource) {
	r.Finalizers = slices.DeleteFunc(r.Finalizers, func(name string) bool { return name != children })
}
