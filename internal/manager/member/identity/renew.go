package identity

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/cenkalti/backoff/v5"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/auth/certificates"
	"holdfast/manager/state/store"
)

const (
	renewalCheck = time.Hour // how often the clock is read, which may be set, or stand still while the machine sleeps

	// The pauses after a failure. The first is short, because others may wait for this manager.
	renewalRetry    = time.Second
	maxRenewalRetry = time.Minute
)

// KeepCertificate keeps this manager's certificate valid, signed by the cluster's present authority and recorded in its
// node, until ctx ends.
func (k *Keeper) KeepCertificate(ctx context.Context) error {
	due := k.self.Keys.Valid().Renewal()
	retry := backoff.ExponentialBackOff{InitialInterval: renewalRetry, MaxInterval: maxRenewalRetry, Multiplier: 2}
	for {
		seen, clockChanged := k.changedAt(), k.Member.Clocks.Changed()
		c := k.Member.Cluster()
		wait := min(due.Sub(k.self.Clock()), renewalCheck)
		renewed, err := k.updateCertificate(ctx, c, wait <= 0)
		if wait <= 0 { // it matters only if nothing could be done yet
			wait = renewalRetry
		}
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil:
			level := slog.LevelDebug // usually there is only no leader
			if _, refused := errors.AsType[x509.CertificateInvalidError](err); refused {
				level = slog.LevelWarn
			}
			k.self.Logger.Log(ctx, level, "could not renew this manager's certificate", "expires", k.self.Keys.Valid().Until, "err", err)
			wait = retry.NextBackOff()
		case renewed:
			due = k.self.Keys.Valid().Renewal()
			retry.Reset()
			k.self.Logger.Info("renewed this manager's certificate", "expires", k.self.Keys.Valid().Until)
			continue
		}
		pause, cancel := context.WithTimeout(ctx, wait)
		go cancelAt(pause, clockChanged, cancel)
		failed := err != nil
		err = k.Member.Node.WaitForCluster(pause, func() bool { return !failed && k.changedAt() != seen })
		cancel()
		if err != nil && pause.Err() == nil {
			return err
		}
	}
}

// cancelAt calls cancel when a channel is closed before ctx ends.
func cancelAt(ctx context.Context, closed <-chan struct{}, cancel context.CancelFunc) {
	select {
	case <-closed:
		cancel()
	case <-ctx.Done():
	}
}

// changedAt returns the revisions of the last changes to the cluster and to this manager's node.
func (k *Keeper) changedAt() (at [2]uint64) {
	if k.Member.Node.Replayed() {
		tx := k.Member.Store.Root()
		at = [2]uint64{store.Clusters.Version(tx, k.Member.ClusterID), store.Nodes.Version(tx, k.self.NodeID)}
	}
	return at
}

// updateCertificate replaces the certificate, or the trusted root, if that is necessary. It reports whether there is a new
// certificate.
func (k *Keeper) updateCertificate(ctx context.Context, c *api.Cluster, due bool) (renewed bool, err error) {
	if c == nil { // without its old log, a member gets the cluster's state from the leader
		return false, nil
	}
	b, err := k.dir.Certificate()
	if err != nil {
		return false, err
	}
	if k.Member.Clocks.Assessment().Difference != 0 { // the certificate only looks wrong, and a new one would be
		return false, nil
	}
	if now, valid := k.self.Clock(), k.self.Keys.Valid(); !now.Before(valid.Until) || now.Before(valid.From) {
		// The others refuse the certificate. So managers that were all off for long, or had a wrong clock, depend on nobody to find each other.
		return k.signAnew(c, b.Key)
	}
	if isOfRetiredRoot(c, b) {
		// The rotation has ended because the leader had issued a certificate, but the reply was lost. The others refuse the old
		// certificate now, and may all be locked, so that none of them could issue another one.
		return k.signAnew(c, b.Key)
	}
	if ok, err := k.settled(b, due); err != nil || ok {
		return false, err
	}
	if err := k.Member.Node.ReadIndex(ctx); err != nil { // this manager may have to catch up
		return false, err
	}
	if ok, err := k.settled(b, due); err != nil || ok {
		return false, err
	}
	c = k.Member.Cluster()
	if k.Alone {
		return k.signAnew(c, b.Key)
	}
	described, err := ca.Describe(b.Chain)
	if err != nil {
		return false, err
	}
	b.Roots = c.RootCA.CACert
	if !due && certificates.SignedNow(c, described) && k.recorded(b) {
		return false, k.use(b)
	}
	return true, k.renewThroughLeader(ctx, b)
}

// isOfRetiredRoot reports whether a certificate was signed by a root that the cluster has replaced. A root that the cluster does not know
// is a later one, of which a manager that is catching up has not heard yet.
func isOfRetiredRoot(c *api.Cluster, b ca.Bundle) bool {
	described, err := ca.Describe(b.Chain)
	return err == nil && slices.Index(c.RootCA.KeyIDs, described.IssuerKeyID()) > 0 // the first is the present root
}

func (k *Keeper) signAnew(c *api.Cluster, key []byte) (renewed bool, err error) {
	b, err := SignOwn(c, k.self.NodeID, key, k.self.Clock())
	if err == nil {
		err = k.use(b)
	}
	return err == nil, err
}

// settled reports whether nothing is to be done, as far as this manager knows.
func (k *Keeper) settled(b ca.Bundle, due bool) (bool, error) {
	c := k.Member.Cluster()
	described, err := ca.Describe(b.Chain)
	return !due && err == nil && certificates.SignedNow(c, described) && k.recorded(b) && bytes.Equal(b.Roots, c.RootCA.CACert), err
}

// recorded reports whether this manager's node has its certificate, or does not exist yet.
func (k *Keeper) recorded(b ca.Bundle) bool {
	n := store.Nodes.Get(k.Member.Store.Root(), k.self.NodeID)
	return n == nil || bytes.Equal(n.Certificate.Certificate, b.Chain)
}

// renewThroughLeader gets a new certificate from the leader, which records it. The key stays the same: if this manager dies
// before it has the certificate on disk, the key must be the recorded one. A new key would protect nothing, since who has the
// old one can renew the certificate, too.
func (k *Keeper) renewThroughLeader(ctx context.Context, b ca.Bundle) error {
	err := k.Member.ThroughAny(ctx, func(ctx context.Context, addr string) (err error) {
		b.Chain, err = certificates.RemoteAt(addr).Certificate(ctx, k.self.Keys.Client(), b.Key, api.IssueNodeCertificateRequest{})
		return err
	})
	if err != nil {
		return err
	}
	return k.use(b)
}

// returnPause is how long a manager looks for a leader before it asks whether the authority was replaced.
const returnPause = 3 * time.Second

// FollowAuthority calls returnToCluster while there is no leader, until ctx ends.
func (k *Keeper) FollowAuthority(ctx context.Context) error {
	hasWarned := false
	for {
		changed := k.Member.Node.Changed()
		if k.Member.Node.Leader() != 0 {
			select {
			case <-changed:
				continue
			case <-ctx.Done():
				return nil
			}
		}
		select {
		case <-time.After(returnPause):
		case <-ctx.Done():
			return nil
		}
		for _, addr := range k.knownManagers() {
			if k.Member.Node.Leader() != 0 {
				break
			}
			switch err := k.returnToCluster(ctx, addr); {
			case errkind.Is(err, errkind.NotAllowed) && !hasWarned:
				hasWarned = true
				k.self.Logger.Warn("the root CA was rotated, and this manager was refused a new certificate; "+
					"remove it, and join it again with an empty state directory", "through", addr, "err", err)
			case err != nil:
				k.self.Logger.Debug("could not fetch the cluster's root CA", "through", addr, "err", err)
			}
		}
	}
}

// knownManagers returns the addresses of the other managers. Until it has the log, a manager knows only the one that it has joined.
func (k *Keeper) knownManagers() []string {
	if hasNoLog := len(k.Member.Store.Applied().Peers) == 0; hasNoLog && k.self.JoinAddr != "" {
		return []string{k.self.JoinAddr}
	}
	return k.Member.Peers()
}
