package identity

import (
	"context"
	"crypto/sha256"
	"time"

	"holdfast/api/holdfast"
	"holdfast/internal/manager/member/peers"
)

const (
	sealPatience = 2 * time.Second // how long a person waits for this manager to lock itself with a new key
	sealPoll     = 10 * time.Millisecond
	confirmRetry = 500 * time.Millisecond
	// unshownPatience is how long a new unlock key may stay unknown to people before the log says so.
	unshownPatience = 10 * time.Second
)

// Showing must be called by the handler that gives a person the unlock key. It returns once the key opens this manager. When the call
// has ended, so that the person has the key, the leader is told.
func (k *Keeper) Showing(ctx context.Context, key []byte) {
	for end := time.Now().Add(sealPatience); time.Now().Before(end) && ctx.Err() == nil; time.Sleep(sealPoll) {
		if lock, others, ok := k.wantedLock(); ok && !k.dir.Vault.Differs(lock, others) {
			break
		}
	}
	if ctx.Err() != nil { // nobody waits for the reply
		return
	}
	digest := sha256.Sum256(key)
	context.AfterFunc(ctx, func() {
		k.shown.Store(&digest)
		k.confirm(context.Background()) // at once, since the manager engines wait for that; ConfirmShown repeats it if it fails
	})
}

// ConfirmShown tells the leader when this manager has shown a new unlock key, until ctx ends. It warns if nobody asks for the key.
func (k *Keeper) ConfirmShown(ctx context.Context) error {
	unshown := func() bool { return k.Member.Cluster().GetUnshownUnlockKey() != nil }
	for k.Member.Node.WaitForCluster(ctx, unshown) == nil {
		warning := time.AfterFunc(unshownPatience, func() {
			k.self.Logger.Warn("the new unlock key does not take effect until it has been retrieved; run: ctl cluster unlock-key")
		})
		for ctx.Err() == nil && unshown() {
			k.confirm(ctx)
			select {
			case <-time.After(confirmRetry):
			case <-ctx.Done():
			}
		}
		warning.Stop()
		if ctx.Err() != nil {
			break
		}
	}
	return nil
}

func (k *Keeper) confirm(ctx context.Context) {
	digest := k.shown.Load()
	if digest == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, peers.CallTimeout)
	defer cancel()
	if err := k.Member.Proxy.Call(ctx, holdfast.Access_ConfirmUnlockKey_FullMethodName,
		&holdfast.ConfirmUnlockKeyRequest{Digest: digest[:]}, &holdfast.ConfirmUnlockKeyResponse{}); err != nil {
		k.self.Logger.Debug("could not report that the unlock key was shown", "err", err)
		return
	}
	k.shown.CompareAndSwap(digest, nil)
}
