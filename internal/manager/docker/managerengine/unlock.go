package managerengine

import (
	"bytes"
	"context"
	"sync"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/auth/clusterkeys"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/model/clusterstate"
)

// keyPause is how long an engine gets to encrypt its key file after it has applied a new unlock key. It does not report that it has.
const keyPause = 200 * time.Millisecond

// Showing must be called before a person gets a new unlock key. If the person asks through a manager engine, it returns once the engines
// have that key.
//
// A key comes into force only after the reply that shows it. Other clients then confirm the key, and that call waits for the engines. The
// docker CLI at an engine's socket makes no further call, so the engines get the key just before the reply. The managers still do not lock
// themselves with it until afterwards, so they can show the key again if the reply is lost.
func (f *Feeder) Showing(ctx context.Context, key []byte) {
	if call.CallerFrom(ctx).Role != call.ManagerEngine {
		return
	}

	f.beingShown.Store(&key)
	f.awaitUnlockKey(ctx)

	// Nobody waits for the reply any longer. The engines return to the key in force with the next change of the cluster object.
	if ctx.Err() != nil {
		f.beingShown.CompareAndSwap(&key, nil)
	}
}

// unlockKeyOf returns the key with which engines lock themselves, or nil.
//
// An engine has only one key. If it restarted with one that nobody has seen, and that key was then replaced, it would be lost.
func (f *Feeder) unlockKeyOf(c *api.Cluster) []byte {
	if key := f.shownKey(c); key != nil {
		return key
	}
	return clusterkeys.KeyInForce(c)
}

// shownKey returns the cluster's newest unlock key if Showing has given it to the engines, and otherwise nil.
func (f *Feeder) shownKey(c *api.Cluster) []byte {
	shown := f.beingShown.Load()
	if shown == nil || clusterstate.IsHandedBack(c) {
		return nil
	}
	if newest, _ := clusterkeys.UnlockKeys(c); !bytes.Equal(*shown, newest) {
		return nil
	}
	return *shown
}

// awaitUnlockKey returns once each engine that takes its feed has the present unlock key, or after answerTimeout. An engine that stopped
// earlier would come back unlocked, or would ask for the former key. An engine that does not answer gets the key when it returns.
func (f *Feeder) awaitUnlockKey(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()

	engines := f.fedEngines()
	var renewals sync.WaitGroup
	for _, r := range engines {
		renewals.Go(func() { r.renewCluster(ctx) })
	}
	renewals.Wait()

	if len(engines) > 0 {
		time.Sleep(keyPause)
	}
}

// renewCluster makes the feed send the cluster object. It returns when the engine has applied that, the feed has failed, or ctx has ended.
func (r *running) renewCluster(ctx context.Context) {
	done := make(chan struct{})
	select {
	case r.renewals <- done:
	case <-r.ended:
		return
	case <-ctx.Done():
		return
	}

	select {
	case <-done:
	case <-ctx.Done():
	}
}

// fedEngines returns the engines that take their feed.
func (f *Feeder) fedEngines() (engines []*running) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, r := range f.running {
		if r.takes.Load() {
			engines = append(engines, r)
		}
	}
	return engines
}
