package managerengine

import (
	"context"
	"time"

	"holdfast/manager/state/store"
)

// keyPause is how long an engine gets to encrypt its key file after it has applied a new unlock key. It does not report that it has.
const keyPause = 200 * time.Millisecond

// awaitUnlockKey returns once each engine that takes its feed has the present unlock key, or after answerTimeout. An engine that stopped
// earlier would come back unlocked, or would ask for the former key.
func (f *Feeder) awaitUnlockKey(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	revision, links := store.Clusters.Get(f.Store.Root(), f.ClusterID).GetMeta().Version.Index, f.fedLinks()
	for _, l := range links {
		for ; ctx.Err() == nil; time.Sleep(applyPoll) {
			// An engine that does not answer is not waited for. It gets the key when it returns.
			if c, err := l.cluster(ctx); err != nil || c.GetMeta().Version.Index >= revision {
				break
			}
		}
	}
	if len(links) > 0 {
		time.Sleep(keyPause)
	}
}

// fedLinks returns the links to the engines that take their feed.
func (f *Feeder) fedLinks() (links []link) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, r := range f.running {
		if r.takes.Load() {
			links = append(links, r.link)
		}
	}
	return links
}
