// Package identity gets, renews and unlocks what a manager proves itself with: its certificate, and the keys of its log.
package identity

import (
	"bytes"
	"context"
	"crypto/sha256"
	"sync/atomic"
	"time"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/auth/certificates"
	"holdfast/internal/manager/member/peers"
	"holdfast/internal/manager/member/statedir"
	"holdfast/internal/model/id"
	"holdfast/manager/state/raft"
)

// Identity is a manager's certificate, on disk and in use.
type Identity struct {
	dir  *statedir.Dir
	self *peers.Self
}

// Keeper keeps the identity of a manager that runs up to date.
type Keeper struct {
	*Identity
	Member *peers.Member
	// Alone is set if the manager has no node in the store and no peers, so that it signs its own certificate.
	Alone bool

	shown atomic.Pointer[[sha256.Size]byte] // digest of an unlock key that a person has got, until the leader knows that
}

// Load gives the certificate in a state directory to the manager's keys. Without a valid one the manager goes on: a
// new one gets its certificate when it joins, and an old one signs itself a new certificate once its state is loaded.
func Load(dir *statedir.Dir, self *peers.Self) (*Identity, error) {
	b, err := dir.Certificate()
	if err == nil && len(b.Roots) > 0 {
		if invalid := self.Keys.Replace(b); invalid != nil {
			self.Logger.Warn("this manager's certificate is not valid, and will be replaced", "err", invalid)
			err = self.Keys.Replace(ca.Bundle{Roots: b.Roots})
		}
	}
	return &Identity{dir, self}, err
}

// use stores a certificate, and uses it from now on.
func (i *Identity) use(b ca.Bundle) error {
	if err := i.dir.SetCertificate(b); err != nil {
		return err
	}
	return i.self.Keys.Replace(b)
}

// SignOwn signs a manager's certificate with the cluster's root key, which every manager has in its state.
func SignOwn(c *api.Cluster, nodeID string, key []byte, now time.Time) (ca.Bundle, error) {
	request, err := ca.Request(key)
	if err != nil {
		return ca.Bundle{}, err
	}
	chain, err := certificates.SignNode(c, request, ca.Identity{Name: nodeID, Role: ca.Manager, Cluster: c.ID}, now)
	return ca.Bundle{Chain: chain, Key: key, Roots: c.RootCA.CACert}, err
}

// Visitor returns a manager's certificate for a program that has the cluster's key and no node.
func Visitor(c *api.Cluster) (*ca.Keychain, error) {
	key, _, err := ca.NewRequest()
	if err != nil {
		return nil, err
	}
	b, err := SignOwn(c, id.New(), key, time.Now())
	if err != nil {
		return nil, err
	}
	keys := ca.NewKeychain(time.Now)
	return keys, keys.Replace(b)
}

// Join gets a certificate with a join token, joins the cluster, and creates an empty log.
func (i *Identity) Join(ctx context.Context, token string) error {
	ident, err := i.self.Join(ctx, func(ctx context.Context) ([]byte, error) {
		if err := i.enroll(ctx, token); err != nil {
			return nil, err
		}
		b, err := i.dir.Certificate()
		if err != nil {
			return nil, err
		}
		return ca.Request(b.Key)
	})
	if err != nil {
		return err
	}
	if err := i.dir.NewVault(); err != nil {
		return err
	}
	return raft.Join(i.dir.Raft(), ident)
}

func (i *Identity) enroll(ctx context.Context, token string) error {
	b, err := i.dir.Certificate()
	if err != nil {
		return err
	}
	if i.self.Keys.Valid().Until.After(i.self.Clock()) && ca.CheckRoot(token, b.Roots) == nil {
		return nil // from an attempt to join that was interrupted
	}
	// An engine would pass the request on, and the node of a manager that cannot join would stay.
	if certificates.RemoteAt(i.self.JoinAddr).IsEngine(ctx) {
		return errkind.Field("--join-addr", "is the address of a Docker Engine, but a manager must join through another Holdfast manager").
			WithHint("ctl cluster token manager prints the address to use; if Docker still manages that swarm, use managerd take-over")
	}
	request := api.IssueNodeCertificateRequest{Token: token, NodeID: i.self.NodeID}
	b, err = certificates.RemoteAt(i.self.JoinAddr).Enroll(ctx, i.self.Keys, request)
	if err != nil {
		return err
	}
	return i.use(b)
}

// OfOtherCluster reports whether a join token is of another cluster than this manager.
func (i *Identity) OfOtherCluster(ctx context.Context, token string) (bool, error) {
	b, err := i.dir.Certificate()
	if err != nil || ca.CheckRoot(token, b.Roots) == nil {
		return false, err
	}
	// The token may be older than the cluster's present root. It is another cluster's if the manager there has its root. That one need not
	// run: this one is no new member.
	ctx, cancel := context.WithTimeout(ctx, peers.CallTimeout)
	defer cancel()
	root, unreachable := certificates.RemoteAt(i.self.JoinAddr).Root(ctx, ca.FirstContact())
	return unreachable == nil && ca.CheckRoot(token, root) == nil, nil
}

// returnToCluster gets a new certificate if the authority was replaced while this manager was off: the others refuse the
// old one. They prove with a signature of the old authority that they belong to the cluster, and this manager proves with
// its key who it is. It does nothing if the authority is the same.
func (i *Identity) returnToCluster(ctx context.Context, addr string) error {
	ctx, cancel := context.WithTimeout(ctx, peers.CallTimeout)
	defer cancel()
	b, err := i.dir.Certificate()
	if err != nil {
		return err
	}
	root, err := certificates.RemoteAt(addr).LaterRoot(ctx, b.Roots)
	if err != nil { // the proof may be only in the manager's certificate
		root, err = certificates.RemoteAt(addr).Root(ctx, i.self.Keys.Anonymous())
	}
	if err != nil || bytes.Equal(root, b.Roots) {
		return err
	}
	b.Roots = root
	next := ca.NewKeychain(i.self.Clock)
	if err := next.Replace(ca.Bundle{Roots: root}); err != nil {
		return err
	}
	request := api.IssueNodeCertificateRequest{NodeID: i.self.NodeID}
	b.Chain, err = certificates.RemoteAt(addr).Certificate(ctx, next.Anonymous(), b.Key, request)
	if err == nil {
		err = i.use(b)
	}
	if err == nil {
		i.self.Logger.Info("received a certificate from the cluster's new root CA", "through", addr)
	}
	return err
}
