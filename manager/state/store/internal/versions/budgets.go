package versions

import (
	"holdfast/api/holdfast"
	"holdfast/manager/state/store/internal/records"
)

// budget identifies the versions that share the limit for their size: those of one kind of object, or of one kind of resource.
type budget string

// maxBudgets limits the size of all versions to this many full budgets, since there can be any number of kinds of resource.
const maxBudgets = 8

func budgetOf(v *holdfast.StoredVersion) budget {
	kind := versionsIn(v.Kind)
	if v.Kind == holdfast.Kind_KIND_RESOURCE {
		return budget(kind + records.KindOfResource(v.Object))
	}
	return budget(kind)
}

// keys returns the beginning of the keys that order a budget's versions by age.
func (b budget) keys() string { return byAge + string(b) + "\x00" }

// trimEach drops the oldest versions of each budget that is over the limit. If all budgets together are too large, the largest one gives
// way, so a kind that keeps little loses nothing to the others.
func (e *Editor) trimEach(limit int) {
	for e.bytes > limit {
		largest := e.largestBudget()
		if e.used[largest] <= limit && e.bytes/maxBudgets <= limit {
			return
		}
		oldest, _ := e.first(largest.keys())
		e.dropFrom(oldest)
	}
}

// largestBudget returns the budget with the most bytes. Ties are broken by name, because all members must choose the same.
func (s *Set) largestBudget() (largest budget) {
	for b, bytes := range s.used {
		if most := s.used[largest]; bytes > most || bytes == most && b < largest {
			largest = b
		}
	}
	return largest
}

// trimTogether drops the oldest versions of any kind until all together are within the limit. The entries of old logs ask for
// that, and all members must keep the same versions.
func (e *Editor) trimTogether(limit int) {
	for e.bytes > limit {
		var oldest *holdfast.StoredVersion
		var itsAge string
		for b := range e.used {
			if base, age := e.first(b.keys()); oldest == nil || age < itsAge {
				oldest, itsAge = base, age
			}
		}
		e.dropFrom(oldest)
	}
}
