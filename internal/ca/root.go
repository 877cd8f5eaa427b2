package ca

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net/url"
	"time"

	"holdfast/errkind"
)

const (
	// rootLife is how long a root is valid. It is replaced by a rotation before.
	rootLife = 20 * 365 * 24 * time.Hour
	// backdate lets a certificate be valid on machines whose clocks are behind.
	backdate = time.Hour

	pemCertificate = "CERTIFICATE"
	pemKey         = "PRIVATE KEY"
	pemOldKey      = "EC PRIVATE KEY" // the CA keys of Docker's swarms
)

// Root signs certificates.
type Root struct {
	// Certificate is the PEM of the root. Its exact bytes matter: join tokens contain their digest.
	Certificate []byte
	// Key is the PEM of the root's private key.
	Key []byte
	// Cross is the PEM of this root signed by the one before it, and perhaps of that one signed by its own predecessor;
	// nil for the first root. It goes with each certificate, so that nodes that trust only an older root accept it.
	Cross []byte
}

// NewRoot creates a root.
func NewRoot(now time.Time) (*Root, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("generate the root CA key: %w", err)
	}
	template, err := template(Period{now.Add(-backdate), now.Add(rootLife)})
	if err != nil {
		return nil, err
	}
	template.Subject = pkix.Name{CommonName: serverName}
	template.IsCA, template.BasicConstraintsValid = true, true
	template.KeyUsage = x509.KeyUsageCertSign | x509.KeyUsageCRLSign
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("create the root CA certificate: %w", err)
	}
	encoded, err := encodeKey(key)
	if err != nil {
		return nil, err
	}
	return &Root{Certificate: encode(pemCertificate, der), Key: encoded}, nil
}

// CrossSign signs the next root, so that who trusts r, or a root before it, trusts that one, too. It sets next.Cross.
func (r *Root) CrossSign(next *Root) error {
	parent, key, err := r.signer()
	if err != nil {
		return err
	}
	child, _, err := next.signer()
	if err != nil {
		return err
	}
	if child.SerialNumber, err = serial(); err != nil {
		return err
	}
	if child.NotAfter.After(parent.NotAfter) {
		child.NotAfter = parent.NotAfter
	}
	child.AuthorityKeyId = nil // x509 takes it from the parent
	der, err := x509.CreateCertificate(rand.Reader, child, parent, child.PublicKey, key)
	if err != nil {
		return fmt.Errorf("sign the next root CA certificate: %w", err)
	}
	next.Cross = append(encode(pemCertificate, der), r.Cross...)
	return nil
}

// Period is the time in which a certificate is valid.
type Period struct{ From, Until time.Time }

// Life returns the period of a certificate that is issued now.
func Life(now time.Time, life time.Duration) Period { return Period{now.Add(-backdate), now.Add(life)} }

// Issue signs a certificate request. It takes the public key from it, and nothing else. The result is the PEM of the
// certificate, followed by Cross.
func (r *Root) Issue(request []byte, owner Identity, valid Period) ([]byte, error) {
	return r.issue(request, owner, valid, nil)
}

// scopeScheme is the scheme of the URI in a certificate that holds its scope.
const scopeScheme = "holdfast-scope"

// IssueScoped is Issue for the role Scoped. The scope is a text without special characters, which Proof.Scope returns.
func (r *Root) IssueScoped(request []byte, name, cluster, scope string, valid Period) ([]byte, error) {
	return r.issue(request, Identity{Name: name, Role: Scoped, Cluster: cluster}, valid, []*url.URL{{Scheme: scopeScheme, Opaque: scope}})
}

func (r *Root) issue(request []byte, owner Identity, valid Period, uris []*url.URL) ([]byte, error) {
	csr, err := parseRequest(request)
	if err != nil {
		return nil, err
	}
	root, key, err := r.signer()
	if err != nil {
		return nil, err
	}
	if valid.Until.After(root.NotAfter) {
		valid.Until = root.NotAfter
	}
	leaf, err := template(valid)
	if err != nil {
		return nil, err
	}
	leaf.Subject = pkix.Name{
		CommonName: owner.Name, OrganizationalUnit: []string{string(owner.Role)}, Organization: []string{owner.Cluster},
	}
	leaf.DNSNames, leaf.URIs = owner.dnsNames(), uris
	leaf.KeyUsage = x509.KeyUsageDigitalSignature | x509.KeyUsageKeyEncipherment
	// Engines refuse a certificate that has only one of them.
	leaf.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	leaf.BasicConstraintsValid = true
	der, err := x509.CreateCertificate(rand.Reader, leaf, root, csr.PublicKey, key)
	if err != nil {
		return nil, fmt.Errorf("sign the certificate of %s: %w", owner.Name, err)
	}
	return append(encode(pemCertificate, der), r.Cross...), nil
}

// parseRequest returns a certificate request whose sender has the key.
func parseRequest(data []byte) (*x509.CertificateRequest, error) {
	block, _ := pem.Decode(data)
	if block == nil {
		return nil, errkind.Field("csr", "is not a PEM-encoded certificate request")
	}
	r, err := x509.ParseCertificateRequest(block.Bytes)
	if err == nil {
		err = r.CheckSignature()
	}
	if err != nil {
		return nil, errkind.Field("csr", "is not a valid certificate request: %v", err)
	}
	return r, nil
}

// signer returns the root's certificate and key.
func (r *Root) signer() (*x509.Certificate, crypto.Signer, error) {
	certificates, err := parse(r.Certificate)
	if err != nil {
		return nil, nil, err
	}
	signer, err := parseKey(r.Key)
	if err != nil {
		return nil, nil, fmt.Errorf("root CA: %w", err)
	}
	public, ok := signer.Public().(interface{ Equal(crypto.PublicKey) bool })
	if !ok || !public.Equal(certificates[0].PublicKey) {
		return nil, nil, errors.New("the root CA key does not match the root CA certificate")
	}
	return certificates[0], signer, nil
}

// NewRequest returns a new key, and the request for its certificate, both in PEM. The subject is empty: the authority
// decides whose certificate it is.
func NewRequest() (key, request []byte, err error) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, fmt.Errorf("generate a private key: %w", err)
	}
	if key, err = encodeKey(private); err != nil {
		return nil, nil, err
	}
	request, err = Request(key)
	return key, request, err
}

// Request returns a certificate request for a key.
func Request(key []byte) ([]byte, error) {
	signer, err := parseKey(key)
	if err != nil {
		return nil, err
	}
	der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, signer)
	if err != nil {
		return nil, fmt.Errorf("certificate request: %w", err)
	}
	return encode("CERTIFICATE REQUEST", der), nil
}

func parseKey(data []byte) (crypto.Signer, error) {
	block, _ := pem.Decode(data)
	if block == nil {
		return nil, errors.New("no PEM-encoded private key found")
	}
	var key any
	var err error
	switch block.Type {
	case pemOldKey:
		key, err = x509.ParseECPrivateKey(block.Bytes)
	case "RSA PRIVATE KEY": // docker swarm ca --ca-key stores a key in the form in which it was given
		key, err = x509.ParsePKCS1PrivateKey(block.Bytes)
	default:
		key, err = x509.ParsePKCS8PrivateKey(block.Bytes)
	}
	if err != nil {
		return nil, fmt.Errorf("private key: %w", err)
	}
	signer, ok := key.(crypto.Signer)
	if !ok {
		return nil, fmt.Errorf("a key of type %T cannot sign", key)
	}
	return signer, nil
}

func template(valid Period) (*x509.Certificate, error) {
	number, err := serial()
	return &x509.Certificate{SerialNumber: number, NotBefore: valid.From, NotAfter: valid.Until}, err
}

func serial() (*big.Int, error) {
	const bits = 127 // positive, in 16 bytes
	n, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), bits))
	if err != nil {
		return nil, fmt.Errorf("serial number: %w", err)
	}
	return n, nil
}

func encode(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}

func encodeKey(key *ecdsa.PrivateKey) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("encode a key: %w", err)
	}
	return encode(pemKey, der), nil
}

// parse returns the certificates in a PEM, of which there must be one at least.
func parse(data []byte) ([]*x509.Certificate, error) {
	var all []*x509.Certificate
	for {
		var block *pem.Block
		block, data = pem.Decode(data)
		if block == nil {
			break
		}
		if block.Type != pemCertificate {
			return nil, fmt.Errorf("expected a certificate, but found a PEM block of type %s", block.Type)
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("cannot parse the PEM block as a certificate: %w", err)
		}
		all = append(all, c)
	}
	if len(all) == 0 {
		return nil, errors.New("no PEM-encoded certificate found")
	}
	return all, nil
}
