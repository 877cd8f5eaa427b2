package ca

import (
	"context"
	"crypto/x509"
	"encoding/hex"
	"fmt"
	"time"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
)

// Proof describes the certificate with which a connection was made. The connection can last longer than the certificate is accepted.
type Proof struct {
	Serial  string // in hexadecimal
	Expires time.Time
	// The IDs of the key that has signed the certificate, and of the root that it was verified with. They differ during a rotation.
	IssuerKeyID, RootKeyID string

	Scope  string    // of a certificate with the role Scoped
	Issued time.Time // zero if another manager has forwarded the call
}

// ProofOf describes a verified chain.
func ProofOf(chain []*x509.Certificate) Proof {
	leaf, issuer, root := chain[0], chain[min(1, len(chain)-1)], chain[len(chain)-1]
	return Proof{
		Serial: serialOf(leaf), Expires: leaf.NotAfter, IssuerKeyID: keyID(issuer), RootKeyID: keyID(root),
		Scope: scopeOf(leaf), Issued: leaf.NotBefore.Add(backdate),
	}
}

// Scope returns the scope that the certificate was issued with, or "".
func (c Certificate) Scope() string { return scopeOf(c.leaf) }

func scopeOf(c *x509.Certificate) string {
	if c == nil || len(c.URIs) != 1 || c.URIs[0].Scheme != scopeScheme {
		return ""
	}
	return c.URIs[0].Opaque
}

// PeerProof describes the certificate at the other end of a call's connection. It is empty if there is none.
func PeerProof(ctx context.Context) Proof {
	if p, ok := peer.FromContext(ctx); ok {
		if info, _ := p.AuthInfo.(credentials.TLSInfo); len(info.State.VerifiedChains) > 0 {
			return ProofOf(info.State.VerifiedChains[0])
		}
	}
	return Proof{}
}

// Serial returns the certificate's serial number as openssl prints it, in lower case.
func (c Certificate) Serial() string { return serialOf(c.leaf) }

// IssuedAt returns when the certificate was signed.
func (c Certificate) IssuedAt() time.Time { return c.Valid.From.Add(backdate) }

func serialOf(c *x509.Certificate) string {
	if c == nil || c.SerialNumber == nil {
		return ""
	}
	return hex.EncodeToString(c.SerialNumber.Bytes())
}

// KeyID returns the ID of a root's key, in hexadecimal.
func KeyID(root []byte) (string, error) {
	all, err := parse(root)
	if err != nil {
		return "", fmt.Errorf("root CA: %w", err)
	}
	return keyID(all[0]), nil
}

func keyID(c *x509.Certificate) string { return hex.EncodeToString(c.SubjectKeyId) }
