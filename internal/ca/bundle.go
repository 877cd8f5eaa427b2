package ca

import (
	"bytes"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"time"
)

// Bundle is all that a process needs to prove who it is and to know the cluster.
type Bundle struct {
	Chain []byte // the certificate, and what leads from it to a root, in PEM
	Key   []byte // in PEM
	Roots []byte // trusted roots, in PEM
}

// NewBundle makes a key, and signs the certificate for it.
func (r *Root) NewBundle(owner Identity, valid Period) (Bundle, error) {
	key, request, err := NewRequest()
	if err != nil {
		return Bundle{}, err
	}
	chain, err := r.Issue(request, owner, valid)
	return Bundle{Chain: chain, Key: key, Roots: r.Certificate}, err
}

// Certificate describes a certificate, as far as it matters for its renewal.
type Certificate struct {
	Owner Identity
	Valid Period
	leaf  *x509.Certificate
}

// Describe describes the first certificate of a chain.
func Describe(chain []byte) (Certificate, error) {
	all, err := parse(chain)
	if err != nil {
		return Certificate{}, err
	}
	owner, err := IdentityOf(all[0])
	return Certificate{owner, Period{all[0].NotBefore, all[0].NotAfter}, all[0]}, err
}

// IssuedBy reports whether a root has issued the certificate. It compares identifiers, and is no proof.
func (c Certificate) IssuedBy(root []byte) bool {
	all, err := parse(root)
	return err == nil && c.leaf != nil && bytes.Equal(all[0].SubjectKeyId, c.leaf.AuthorityKeyId)
}

// IssuerKeyID returns the ID of the key that has signed the certificate, in the form of KeyID.
func (c Certificate) IssuerKeyID() string {
	if c.leaf == nil {
		return ""
	}
	return hex.EncodeToString(c.leaf.AuthorityKeyId)
}

// Issuer returns the subject and the public key of the certificate that has signed this bundle's, both in DER. Engines report them, so that a
// swarm knows when all nodes have a certificate of its new root.
func (b Bundle) Issuer() (subject, publicKey []byte, err error) {
	all, err := parse(append(bytes.Clone(b.Chain), b.Roots...))
	if err != nil {
		return nil, nil, err
	}
	for _, c := range all[1:] {
		if all[0].CheckSignatureFrom(c) == nil {
			return c.RawSubject, c.RawSubjectPublicKeyInfo, nil
		}
	}
	return nil, nil, errors.New("the certificate is not signed by a trusted root CA")
}

// HasKeyOf reports whether a request is signed with the certificate's own key.
func (c Certificate) HasKeyOf(request []byte) bool {
	r, err := parseRequest(request)
	return err == nil && c.leaf != nil && bytes.Equal(r.RawSubjectPublicKeyInfo, c.leaf.RawSubjectPublicKeyInfo)
}

// Encode returns the bundle as one PEM file. Tools such as openssl and curl can read the file as certificate, key and
// trusted roots.
func (b Bundle) Encode() []byte { return bytes.Join([][]byte{b.Key, b.Chain, b.Roots}, nil) }

// ParseBundle reads what Encode returned, even if its lines were joined or indented, as in the variables of CI systems. Roots are the
// certificates that have signed themselves.
func ParseBundle(data []byte) (Bundle, error) {
	data, err := restoreLines(data)
	if err != nil {
		return Bundle{}, err
	}
	var b Bundle
	for {
		var block *pem.Block
		block, data = pem.Decode(data)
		if block == nil {
			break
		}
		encoded := pem.EncodeToMemory(block)
		if block.Type == pemKey {
			b.Key = encoded
			continue
		}
		certificates, err := parse(encoded)
		if err != nil {
			return Bundle{}, err
		}
		if c := certificates[0]; c.CheckSignatureFrom(c) == nil {
			b.Roots = append(b.Roots, encoded...)
		} else {
			b.Chain = append(b.Chain, encoded...)
		}
	}
	for part, have := range map[string][]byte{"certificate": b.Chain, "private key": b.Key, "root certificate": b.Roots} {
		if len(have) == 0 {
			return Bundle{}, fmt.Errorf("the file has no %s", part)
		}
	}
	if len(bytes.TrimSpace(data)) > 0 {
		return Bundle{}, errors.New("the file contains data that is not PEM")
	}
	return b, nil
}

// Expiry returns when the first of some certificates expires.
func Expiry(certificates []byte) (first time.Time, err error) {
	all, err := parse(certificates)
	for _, c := range all {
		if first.IsZero() || c.NotAfter.Before(first) {
			first = c.NotAfter
		}
	}
	return first, err
}
