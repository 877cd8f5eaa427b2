package certificates

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// NewAuthority returns the root of a new cluster, with its join tokens.
func NewAuthority(now time.Time) (api.RootCA, error) {
	root, err := ca.NewRoot(now)
	if err != nil {
		return api.RootCA{}, err
	}
	return authority(root), nil
}

func authority(root *ca.Root) api.RootCA {
	digest := sha256.Sum256(root.Certificate)
	return api.RootCA{
		CAKey: root.Key, CACert: root.Certificate, CACertHash: "sha256:" + hex.EncodeToString(digest[:]), CrossSignedCACerts: root.Cross,
		JoinTokens: api.JoinTokens{Worker: ca.NewToken(root.Certificate), Manager: ca.NewToken(root.Certificate)},
	}
}

// maxLineage is how many rotations a manager may miss, and still come back.
const maxLineage = 20

// BeginRotation makes the next root. From now on it signs all certificates.
func BeginRotation(tx *store.Tx, c *api.Cluster) error {
	if !tx.ClockIsTrusted() { // a root that is not valid yet would lock everybody out
		return errkind.New(errkind.Refused, "the root CA cannot be rotated while the leader's clock may be wrong").
			WithHint("for details, run: ctl cluster status")
	}
	next, err := ca.NewRoot(tx.Now())
	if err != nil {
		return err
	}
	nodes, err := store.Nodes.FindAll(tx, store.All())
	if err != nil {
		return err
	}
	// Certificates carry the signature of the root before theirs. They need one more for an engine that was off when the last rotation ended.
	parent := present(c)
	parent.Cross = nil
	if slices.ContainsFunc(nodes, func(n *api.Node) bool { return missedRoot(c, n) }) {
		parent.Cross = ca.Newest(c.RootCA.CrossSignedCACerts, 1)
	}
	if err := parent.CrossSign(next); err != nil {
		return err
	}
	c.RootCA.RootRotation = &api.RootRotation{CACert: next.Certificate, CAKey: next.Key, CrossSignedCACert: next.Cross}
	c.RootCA.LastForcedRotation = c.Spec.CAConfig.ForceRotate
	return nil
}

// missedRoot reports whether an engine is off, and trusts an earlier root.
func missedRoot(c *api.Cluster, n *api.Node) bool {
	info := n.Description.GetTLSInfo()
	return info != nil && n.Status.State != api.NodeStatus_READY && !bytes.Equal(info.TrustRoot, c.RootCA.CACert)
}

// ForceRotation lets the rotation that is under way end without the engines that it waits for.
func ForceRotation(c *api.Cluster) error {
	if c.RootCA.RootRotation == nil {
		return errkind.New(errkind.Refused, "no root CA rotation is in progress").WithHint("to start a rotation: ctl cluster ca --rotate")
	}
	forced := *c.RootCA.RootRotation
	forced.Forced = true
	c.RootCA.RootRotation = &forced
	return nil
}

// Lineage returns the last roots, each signed by the one before it, the newest first.
func Lineage(c *api.Cluster) []byte {
	if len(c.RootCA.Lineage) == 0 { // migrated data has all of it there
		return c.RootCA.CrossSignedCACerts
	}
	return c.RootCA.Lineage
}

// FinishRotation replaces the root by the next one, and the join tokens. Call it when no node is outdated.
func FinishRotation(tx *store.Tx, c *api.Cluster) error {
	next := authority(Signer(c))
	was, errWas := ca.KeyID(c.RootCA.CACert)
	now, errNow := ca.KeyID(next.CACert)
	if err := errors.Join(errWas, errNow); err != nil {
		return err
	}
	earlier := c.RootCA.KeyIDs
	if len(earlier) == 0 {
		earlier = []string{was}
	}
	next.KeyIDs = append([]string{now}, earlier[:min(len(earlier), maxLineage)]...)
	next.Lineage = ca.Newest(slices.Concat(ca.Newest(next.CrossSignedCACerts, 1), Lineage(c)), maxLineage)
	next.LastForcedRotation, next.RotatedAt = c.RootCA.LastForcedRotation, store.Timestamp(tx.Now())
	c = c.Copy()
	c.RootCA = next
	c.ClientCertificates = slices.DeleteFunc(c.ClientCertificates, func(r *api.ClientCertificate) bool {
		return r.Serial != "" && r.RootKeyID != now
	})
	_, err := store.Clusters.Update(tx, c)
	return err
}

// Outdated returns the nodes that a rotation waits for, since they have no certificate of the next root. It leaves out managers
// that are down: they get theirs when they come back.
func Outdated(c *api.Cluster, nodes []*api.Node) []*api.Node {
	rotation := c.RootCA.RootRotation
	if rotation == nil {
		return nil
	}
	var outdated []*api.Node
	for _, n := range nodes {
		isManager := n.Role == api.NodeRole_MANAGER && !kinds.IsManagerEngine(n)
		switch {
		case isManager && n.Status.State == api.NodeStatus_DOWN:
		case !isManager && (rotation.Forced || !hasCertificate(n)):
		case !usesRoot(n, rotation.CACert):
			outdated = append(outdated, n)
		}
	}
	return outdated
}

// hasCertificate reports whether an engine has a certificate of this cluster. SwarmKit stores none for the node that has created a swarm,
// so an engine that has reported the issuer of its certificate counts, too.
func hasCertificate(n *api.Node) bool {
	return len(n.Certificate.Certificate) > 0 || n.Description.GetTLSInfo() != nil
}

// OnFormerCertificate returns the managers that have got a certificate of the next root, and report that they still use another. Such a
// manager may have lost the reply or refused the certificate, and would be locked out when the rotation ends. issuerOf returns the key ID
// that a manager reports, or "". Managers that are down are left out, as in Outdated.
func OnFormerCertificate(c *api.Cluster, nodes []*api.Node, issuerOf func(nodeID string) string) []*api.Node {
	root := c.RootCA.RootRotation.GetCACert()
	next, err := ca.KeyID(root)
	return slices.DeleteFunc(slices.Clone(nodes), func(n *api.Node) bool {
		if err != nil || n.ManagerStatus == nil || n.Status.State == api.NodeStatus_DOWN || !usesRoot(n, root) {
			return true
		}
		issuer := issuerOf(n.ID)
		return issuer == "" || issuer == next
	})
}

// usesRoot reports whether a node's certificate is signed by a root. An engine may fail to store what was issued, so its own report counts.
func usesRoot(n *api.Node, root []byte) bool {
	if info := n.Description.GetTLSInfo(); info != nil {
		return ca.HasPublicKey(root, info.CertIssuerPublicKey)
	}
	issued, err := ca.Describe(n.Certificate.Certificate)
	return err == nil && issued.IssuedBy(root)
}
