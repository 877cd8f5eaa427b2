package identity

import (
	"context"
	"errors"
	"fmt"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/auth/clusterkeys"
	"holdfast/internal/manager/member/peers"
	"holdfast/internal/manager/member/statedir"
	"holdfast/internal/wire/connection"
	"holdfast/manager/state/store"
)

const (
	unlockRetry = time.Second
	lockRetry   = time.Minute // after a failure
)

// Unlock waits until the data keys can be used. If they are locked, it asks the other managers for the unlock key, until
// one of them or a person has it.
func (i *Identity) Unlock(ctx context.Context) error {
	warned := false
	for i.dir.Vault.Locked() {
		reason := errors.New("no other manager is known")
		for _, addr := range append(i.dir.Vault.Peers(), i.self.JoinAddr) {
			if addr == "" || !i.dir.Vault.Locked() {
				continue
			}
			err := i.unlockThrough(ctx, addr)
			if err == nil {
				i.self.Logger.Info("unlocked this manager", "through", addr)
				break
			}
			// The authority may have been replaced. With a certificate of the new one, the next attempt succeeds.
			reason = fmt.Errorf("through %s: %w", addr, errors.Join(err, i.returnToCluster(ctx, addr)))
		}
		if !warned && i.dir.Vault.Locked() {
			warned = true
			i.self.Logger.Warn("this manager is locked, and no other manager has given it the unlock key yet; to unlock it: ctl cluster unlock",
				"err", reason)
		}
		select {
		case <-i.dir.Vault.Opened():
		case <-time.After(unlockRetry):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// unlockThrough asks the manager at an address for the unlock key. It tries the older ones, too: the key may have been
// replaced while this manager was off.
func (i *Identity) unlockThrough(ctx context.Context, addr string) error {
	ctx, cancel := context.WithTimeout(ctx, peers.CallTimeout)
	defer cancel()
	r, err := connection.Call[api.GetUnlockKeyResponse](ctx, addr, i.self.Keys.Client(), api.CA_GetUnlockKey_FullMethodName,
		&api.GetUnlockKeyRequest{})
	if err != nil {
		return err
	}
	err = errors.New("that manager has no unlock key")
	for _, key := range append([][]byte{r.UnlockKey}, r.OlderKeys...) {
		if len(key) == 0 { // managers are not locked anymore
			continue
		}
		if err = i.dir.Vault.Unlock(key); err == nil {
			return nil
		}
	}
	return err
}

// wantedLock returns how the data keys must be locked, and who can unlock them. ok is false while the state is not loaded.
func (k *Keeper) wantedLock() (lock statedir.Lock, others []string, ok bool) {
	c := k.Member.Cluster()
	if c == nil {
		return lock, nil, false
	}
	if c.Follows != "" { // the copy of a locked swarm is locked with the same key
		swarm := store.Swarms.Get(k.Member.Store.Root(), c.Follows)
		if swarm == nil {
			return lock, nil, false
		}
		if swarm.Cluster.Spec.EncryptionConfig.AutoLockManagers {
			c = &swarm.Cluster
		}
	}
	lock.Key, lock.Former = clusterkeys.Locks(c)
	if lock.Key != nil {
		others = k.Member.Peers()
	}
	return lock, others, true
}

// KeepLocked encrypts the data keys as the cluster's settings say, and reports when they need no unlock key, until ctx ends.
func (k *Keeper) KeepLocked(ctx context.Context) error {
	var sealed uint64 // the version of the cluster object whose lock is on disk
	for {
		var lock statedir.Lock
		var others []string
		var version uint64
		err := k.Member.Node.WaitFor(ctx, func() (loaded bool) {
			version = k.Member.Cluster().GetMeta().Version.Index // read first, so that the lock is at least as new
			lock, others, loaded = k.wantedLock()
			return loaded && (version != sealed || k.dir.Vault.Differs(lock, others))
		})
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		renewed, err := k.dir.Vault.Seal(lock, others)
		if err != nil {
			k.self.Logger.Error("could not change the lock of this manager's state", "err", err)
			select {
			case <-time.After(lockRetry):
			case <-ctx.Done():
			}
			continue
		}
		sealed = version
		if lock.Key == nil {
			k.Member.ReportUnlocked(version)
		} else {
			k.Member.ReportUnlocked(0)
		}
		if renewed {
			k.self.Logger.Info("changed the lock of this manager's state", "locked", lock.Key != nil)
			k.Member.Node.TakeSnapshot() // with the new data key, so that what was written with the old one is soon gone
		}
	}
}
