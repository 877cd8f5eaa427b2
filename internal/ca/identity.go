package ca

import (
	"crypto/x509"
	"unicode/utf8"

	"holdfast/errkind"
)

// Role is what a certificate allows its owner to be. It is the organizational unit of the subject.
type Role string

// The roles. The first two are SwarmKit's.
const (
	Manager Role = "swarm-manager"
	Worker  Role = "swarm-worker"
	Admin   Role = "holdfast-admin"  // a person who may change everything
	Viewer  Role = "holdfast-viewer" // a person who may read, but no secrets
	// Scoped is a program or a person with the rights in Proof.Scope. It is a role of its own, so that whoever does not know scopes refuses
	// the certificate.
	Scoped Role = "holdfast-scoped"
)

// IsUser reports whether a role is that of a client certificate, and not that of a node.
func (r Role) IsUser() bool { return r == Admin || r == Viewer || r == Scoped }

// serverName is the DNS name of managers for peers that do not have a certificate yet.
const serverName = "swarm-ca"

// Identity is who a certificate belongs to.
type Identity struct {
	Name    string // node ID, or the name of a person
	Role    Role
	Cluster string // ID of the cluster
}

// IdentityOf returns the identity in a certificate that was verified.
func IdentityOf(c *x509.Certificate) (Identity, error) {
	s := c.Subject
	if s.CommonName == "" || len(s.OrganizationalUnit) != 1 || len(s.Organization) != 1 {
		return Identity{}, errkind.New(errkind.NotAllowed, "the certificate does not name exactly one owner, one role and one cluster")
	}
	i := Identity{Name: s.CommonName, Role: Role(s.OrganizationalUnit[0]), Cluster: s.Organization[0]}
	switch i.Role {
	case Manager, Worker, Admin, Viewer, Scoped:
		return i, nil
	}
	return Identity{}, errkind.New(errkind.NotAllowed, "the certificate has the unknown role %q", i.Role)
}

// dnsNames returns the names that clients verify.
func (i Identity) dnsNames() []string {
	names := []string{string(i.Role)}
	if isASCII := utf8.RuneCountInString(i.Name) == len(i.Name); isASCII { // a DNS name has nothing else, and nobody dials a person
		names = append(names, i.Name)
	}
	if i.Role == Manager {
		names = append(names, serverName)
	}
	return names
}
