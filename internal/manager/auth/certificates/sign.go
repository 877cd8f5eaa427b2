package certificates

import (
	"crypto/x509"
	"encoding/pem"
	"maps"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/auth/clusterkeys"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// DefaultCertExpiry is how long the certificates of nodes last, unless the cluster's settings say otherwise.
const DefaultCertExpiry = 90 * 24 * time.Hour

// SignNode signs the certificate of a node, with the chain to the cluster's root.
func SignNode(c *api.Cluster, request []byte, owner ca.Identity, now time.Time) ([]byte, error) {
	return Signer(c).Issue(request, owner, ca.Life(now, certExpiry(c)))
}

// SignPerson signs the certificate of a person, who may do everything or only read.
func SignPerson(c *api.Cluster, request []byte, name string, readOnly bool, valid ca.Period) ([]byte, error) {
	role := ca.Admin
	if readOnly {
		role = ca.Viewer
	}
	return Signer(c).Issue(request, ca.Identity{Name: name, Role: role, Cluster: c.ID}, valid)
}

// Issued returns what a node object keeps of its certificate.
func Issued(owner ca.Identity, request, chain []byte) api.Certificate {
	role := api.NodeRole_WORKER
	if owner.Role == ca.Manager {
		role = api.NodeRole_MANAGER
	}
	return api.Certificate{
		Role: role, CN: owner.Name, CSR: request, Certificate: chain, Status: api.IssuanceStatus{State: api.IssuanceStatus_ISSUED},
	}
}

// Signer returns the root that signs certificates now: during a rotation the next one.
func Signer(c *api.Cluster) *ca.Root {
	if r := c.RootCA.RootRotation; r != nil {
		return &ca.Root{Certificate: r.CACert, Key: r.CAKey, Cross: r.CrossSignedCACert}
	}
	return present(c)
}

// present returns the root that all nodes trust.
func present(c *api.Cluster) *ca.Root {
	return &ca.Root{Certificate: c.RootCA.CACert, Key: c.RootCA.CAKey, Cross: c.RootCA.CrossSignedCACerts}
}

// SignedNow reports whether a certificate is signed by the root that signs certificates now.
func SignedNow(c *api.Cluster, certificate ca.Certificate) bool {
	return certificate.IssuedBy(Signer(c).Certificate)
}

func certExpiry(c *api.Cluster) time.Duration {
	if life, err := types.DurationFromProto(c.Spec.CAConfig.NodeCertExpiry); err == nil && life > 0 {
		return life
	}
	return DefaultCertExpiry
}

// LongestCertExpiry returns how long the certificate of a manager may still be valid. It may be from before a change of the settings.
func LongestCertExpiry(c *api.Cluster) time.Duration { return max(certExpiry(c), DefaultCertExpiry) }

// CheckOwner fails with errkind.NotAllowed if the owner of a valid certificate was removed from the cluster.
func CheckOwner(tx store.ReadTx, who ca.Identity) error {
	c := store.Clusters.Get(tx, who.Cluster)
	blocked := c != nil && c.BlacklistedCertificates[who.Name] != nil
	if who.Role == ca.Manager {
		if n := store.Nodes.Get(tx, who.Name); n != nil { // a new manager has joined before its node is created
			blocked = n.Role != api.NodeRole_MANAGER && n.ManagerEngine == nil // an engine that was demoted is a worker
		}
	}
	if blocked {
		return errkind.New(errkind.NotAllowed, "was removed, and its certificate is not accepted anymore").
			On(store.Nodes.Noun(), who.Name).WithHint("rejoin the node with an empty state directory")
	}
	return nil
}

// BlockManager blocks the certificate of a manager that was removed. Only the manager knows when it expires, so the
// latest time is assumed that is possible unless the setting was lowered. The unlock key is replaced, since the manager had
// it. But it stays for managers that were left behind by a restore or a forced new cluster: that command has just shown the
// key.
func BlockManager(tx *store.Tx, n *api.Node) error {
	return blockCertificate(tx, n.ID, func(c *api.Cluster) time.Time {
		if c.Spec.EncryptionConfig.AutoLockManagers && !tx.Inherited(n.Meta.Version.Index) {
			clusterkeys.RenewUnlockKey(tx, c, true)
		}
		return tx.Now().Add(LongestCertExpiry(c))
	})
}

// BlockWorker blocks the certificate of a worker. It ignores certificates that cannot be parsed, since nobody can use
// them.
func BlockWorker(tx *store.Tx, n *api.Node) error {
	if isNotStored := hasCertificate(n) && len(n.Certificate.Certificate) == 0; isNotStored {
		return blockCertificate(tx, n.ID, func(c *api.Cluster) time.Time { return tx.Now().Add(LongestCertExpiry(c)) })
	}
	block, _ := pem.Decode(n.Certificate.Certificate)
	if block == nil {
		return nil
	}
	certificate, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return nil //nolint:nilerr // nobody can use it
	}
	return blockCertificate(tx, n.ID, func(*api.Cluster) time.Time {
		if asManager := store.Time(n.ManagerEngine.GetCertifiedUntil()); asManager.After(certificate.NotAfter) {
			return asManager
		}
		return certificate.NotAfter
	})
}

// blockCertificate records in the cluster object that a node's certificate must be refused until it expires.
func blockCertificate(tx *store.Tx, nodeID string, expiry func(*api.Cluster) time.Time) error {
	clusters, err := store.Clusters.FindAll(tx, store.ByName(kinds.ClusterName))
	if err != nil {
		return err
	}
	for _, c := range clusters {
		c = c.Copy()
		maps.DeleteFunc(c.BlacklistedCertificates, func(_ string, b *api.BlacklistedCertificate) bool {
			return tx.HasPassed(time.Unix(b.GetExpiry().GetSeconds(), 0))
		})
		if c.BlacklistedCertificates == nil {
			c.BlacklistedCertificates = map[string]*api.BlacklistedCertificate{}
		}
		c.BlacklistedCertificates[nodeID] = &api.BlacklistedCertificate{Expiry: &types.Timestamp{Seconds: expiry(c).Unix()}}
		if _, err := store.Clusters.Update(tx, c); err != nil {
			return err
		}
	}
	return nil
}
