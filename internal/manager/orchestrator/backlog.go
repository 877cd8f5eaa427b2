package orchestrator

import (
	"slices"

	"holdfast/internal/model/orchestration/progress"
)

// A plan holds decoded tasks and the revision that it was made from, until it is written. Plans can be made faster than they are
// written, so the number of large ones is limited. Small plans never wait: they are written within a few runs.
const (
	largePlan     = progress.LargeChange // changed slots
	maxLargePlans = 4
)

// hasRoomForLarge reports whether another large plan may be made.
func hasRoomForLarge(plans map[string]*plan) bool {
	large := 0
	for _, p := range plans {
		if p.large {
			large++
		}
	}
	return large < maxLargePlans
}

// backlog has the services that need a large plan while there is no room for one, in the order in which they came. The zero value is empty.
type backlog struct {
	order    []string
	versions map[string]uint64 // of the services when they were last reconciled
}

func (b *backlog) empty() bool { return len(b.order) == 0 }

// has reports whether this version of a service is waiting. Another version may need only a small plan.
func (b *backlog) has(id string, version uint64) bool {
	waiting, ok := b.versions[id]
	return ok && waiting == version
}

// add adds a service. One that is waiting already keeps its place.
func (b *backlog) add(id string, version uint64) {
	if b.empty() {
		b.versions = map[string]uint64{}
	}
	if _, waits := b.versions[id]; !waits {
		b.order = append(b.order, id)
	}
	b.versions[id] = version
}

func (b *backlog) remove(id string) {
	if _, waits := b.versions[id]; waits {
		b.order = slices.DeleteFunc(b.order, func(other string) bool { return other == id })
		delete(b.versions, id)
	}
}

// take removes the service that has waited longest, and returns it. The backlog must not be empty.
func (b *backlog) take() string {
	id := b.order[0]
	b.remove(id)
	return id
}
