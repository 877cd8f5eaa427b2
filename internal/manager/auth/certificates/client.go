package certificates

import (
	"slices"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/scope"
	"holdfast/internal/wire"
	"holdfast/manager/state/store"
)

const (
	// MaxClientCertificate is the longest time for which a person's certificate can be valid.
	MaxClientCertificate = 366 * 24 * time.Hour
	// maxRecordBytes limits the records of people's certificates to about 2000. The cluster object needs room for other changes.
	maxRecordBytes = 256 << 10
)

// RecordClientCertificate lists a person's new certificate in the cluster object, so that it can be revoked. issuerSerial is that of the
// certificate of the person who has asked for it, if any.
func RecordClientCertificate(tx *store.Tx, c *api.Cluster, chain []byte, issuedBy, issuerSerial string) error {
	issued, err := ca.Describe(chain)
	if err != nil {
		return err
	}
	root, err := ca.KeyID(Signer(c).Certificate)
	if err != nil {
		return err
	}
	c = withoutExpired(tx, c)
	record := &api.ClientCertificate{
		Serial: issued.Serial(), Name: issued.Owner.Name, ReadOnly: issued.Owner.Role == ca.Viewer, Expiry: store.Timestamp(issued.Valid.Until),
		IssuedBy: issuedBy, IssuerSerial: issuerSerial, RootKeyID: root,
	}
	if issued.Owner.Role == ca.Scoped {
		record.Scope = scope.Decode(issued.Scope())
	}
	c.ClientCertificates = append(c.ClientCertificates, record)
	size := 0
	for _, r := range c.ClientCertificates {
		size += r.Size()
	}
	if size > maxRecordBytes {
		return errkind.New(errkind.Limit,
			"the cluster already tracks %d unexpired user certificates, and cannot track more", len(c.ClientCertificates)-1).
			WithHint("create certificates with a shorter --ttl; to invalidate all existing certificates at once: ctl cluster ca --rotate")
	}
	_, err = store.Clusters.Update(tx, c)
	return err
}

func withoutExpired(tx *store.Tx, c *api.Cluster) *api.Cluster {
	c = c.Copy()
	c.ClientCertificates = slices.DeleteFunc(c.ClientCertificates, func(r *api.ClientCertificate) bool {
		return tx.HasPassed(store.Time(r.Expiry))
	})
	return c
}

// RevokeClientCertificates revokes the certificate with a serial, or all with a name, and those that were issued with them. It returns
// their records. unlisted accepts a name that no record has.
func RevokeClientCertificates(tx *store.Tx, c *api.Cluster, which string, unlisted bool) ([]*api.ClientCertificate, error) {
	c = withoutExpired(tx, c)
	named := func(r *api.ClientCertificate) bool {
		return r.Name == which || r.IssuedBy == which && r.IssuerSerial != ""
	}
	numbered := func(r *api.ClientCertificate) bool { return r.Serial != "" && strings.EqualFold(r.Serial, which) }
	matches := numbered
	switch {
	case slices.ContainsFunc(c.ClientCertificates, numbered):
	case unlisted || slices.ContainsFunc(c.ClientCertificates, named):
		matches = named
		c.ClientCertificates = append(
			slices.DeleteFunc(c.ClientCertificates, func(r *api.ClientCertificate) bool { return r.Name == which && r.Serial == "" }),
			&api.ClientCertificate{Name: which, Expiry: store.Timestamp(tx.Now().Add(MaxClientCertificate))})
	default:
		return nil, errcode.NotFound.New().On("certificate", which).
			WithHint("see: ctl cluster client-cert ls. For a certificate that the list lacks, add --unlisted")
	}
	var revoked []*api.ClientCertificate
	serials := map[string]bool{}
	for _, r := range c.ClientCertificates { // an issuer comes before what it has issued
		if matches(r) || r.IssuerSerial != "" && serials[r.IssuerSerial] {
			r.Revoked, serials[r.Serial], revoked = true, true, append(revoked, r)
		}
	}
	_, err := store.Clusters.Update(tx, c)
	return revoked, err
}

// CheckProof fails with errkind.NotAllowed if the certificate of a connection has expired, was revoked, or is of a root that was replaced.
func CheckProof(c *api.Cluster, who ca.Identity, p ca.Proof, now time.Time) error {
	isPerson := who.Role.IsUser()
	var why string
	switch {
	case c == nil || p.Expires.IsZero():
		return nil
	case now.After(p.Expires):
		why = wire.CertificateExpired
	case isRetired(&c.RootCA, p):
		why = wire.CertificateRetired
	case isPerson && isRevoked(c, who.Name, p.Serial):
		why = "was revoked"
	default:
		return nil
	}
	if isPerson {
		return errkind.New(errkind.NotAllowed, "the certificate of %s %s", who.Name, why).
			WithHint("%s", ca.RenewalHint(who, p.Scope))
	}
	// A manager engine repeats a call that fails with the words "connection error".
	return errkind.New(errkind.NotAllowed, "connection error: its certificate %s", why).On(store.Nodes.Noun(), who.Name).
		WithHint("connect again with the renewed certificate")
}

// isRetired reports whether a certificate rests on an earlier root. An unknown root is a later one, of which a manager that is catching up
// has not heard yet.
func isRetired(root *api.RootCA, p ca.Proof) bool {
	return slices.Index(root.KeyIDs, p.RootKeyID) > 0 && p.IssuerKeyID != root.KeyIDs[0]
}

func isRevoked(c *api.Cluster, name, serial string) (revoked bool) {
	for _, r := range c.GetClientCertificates() {
		switch {
		case r.Serial == serial:
			return r.Revoked
		case r.Serial == "" && r.Name == name:
			revoked = true // unless this certificate has a record of its own
		}
	}
	return revoked
}
