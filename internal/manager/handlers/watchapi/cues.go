package watchapi

import (
	"sync"

	"holdfast/internal/manager/server/query"
	"holdfast/manager/state/store"
)

// cueUsers chooses the cue of each watcher. It counts the watchers of all streams by the values that they wait for.
//
// A selector such as "app=shop, shard=7" has a cue for each label. If many watchers waited for app=shop, each change would wake them all.
// So a watcher takes the cue that the fewest others have.
type cueUsers struct {
	mu     sync.Mutex
	counts map[store.Value]int
}

// take chooses a cue for each of a watcher's filters. Call release when the watcher has ended.
func (u *cueUsers) take(w *watcher) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.counts == nil {
		u.counts = map[store.Value]int{}
	}
	w.cues = make([]store.Cue, len(w.tables))
	for i, f := range w.tables {
		w.cues[i] = u.leastUsed(f)
		u.count(f, w.cues[i], 1)
	}
}

func (u *cueUsers) release(w *watcher) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for i, f := range w.tables {
		u.count(f, w.cues[i], -1)
	}
}

// leastUsed returns the filter's cue with the fewest users. It has no index if the filter has no cue.
func (u *cueUsers) leastUsed(f query.Filter) (best store.Cue) {
	fewest := 0
	for i, cue := range f.Cues() {
		users := 0
		for _, value := range cue.Values {
			users += u.counts[store.Value{Kind: f.Table.Kind(), Index: cue.Index, Value: value}]
		}
		if i == 0 || users < fewest {
			best, fewest = cue, users
		}
	}
	return best
}

func (u *cueUsers) count(f query.Filter, cue store.Cue, sign int) {
	for _, value := range cue.Values {
		key := store.Value{Kind: f.Table.Kind(), Index: cue.Index, Value: value}
		u.counts[key] += sign
		if u.counts[key] == 0 {
			delete(u.counts, key)
		}
	}
}
