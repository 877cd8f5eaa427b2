package ca

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/netip"
	"slices"
	"sync"

	"google.golang.org/grpc/credentials"
)

// ServerAt is like ServerWith, but clients can also verify the server by its address, as gRPC libraries do by default. locate returns the
// server's host, and the root that signs certificates now. It returns a nil root while those are unknown.
//
// A client that asks for a name in the keychain's certificate, as engines and managers do, gets that certificate. Any other client gets a
// copy that also names the host. The copy is never stored, so it follows each renewal and each change of the address.
func (k *Keychain) ServerAt(protocol string, locate func() (host string, signer *Root)) credentials.TransportCredentials {
	return tlsCredentials{chain: k, protocol: protocol, address: &addressed{locate: locate}}
}

// addressed makes the certificate for a server's address. It keeps the last one, so that a stranger's handshake costs no extra signature.
type addressed struct {
	locate func() (host string, signer *Root)

	mu   sync.Mutex
	from *held
	host string
	root []byte
	made *tls.Certificate
}

// certificate returns the certificate for a client that asks for a name. The name is empty if the client has dialed an IP address.
func (a *addressed) certificate(h *held, name string) *tls.Certificate {
	if slices.Contains(h.leaf.DNSNames, name) {
		return h.certificate
	}
	host, signer := a.locate()
	if signer == nil {
		return h.certificate
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if isCurrent := a.from == h && a.host == host && bytes.Equal(a.root, signer.Certificate); isCurrent {
		return a.made
	}
	made, err := signer.addHost(h, host)
	if err != nil { // a client that does not verify the address must be able to connect, even if no certificate can name the host
		made = h.certificate
	}
	a.from, a.host, a.root, a.made = h, host, signer.Certificate, made
	return made
}

// addHost signs a certificate that has the owner, the key and the period of the held one, and is also valid for a host.
func (r *Root) addHost(h *held, host string) (*tls.Certificate, error) {
	root, key, err := r.signer()
	if err != nil {
		return nil, err
	}
	leaf, err := template(Period{h.leaf.NotBefore, h.leaf.NotAfter})
	if err != nil {
		return nil, err
	}
	leaf.RawSubject, leaf.DNSNames = h.leaf.RawSubject, slices.Clone(h.leaf.DNSNames)
	leaf.KeyUsage, leaf.ExtKeyUsage, leaf.BasicConstraintsValid = h.leaf.KeyUsage, h.leaf.ExtKeyUsage, true
	if ip, err := netip.ParseAddr(host); err == nil {
		leaf.IPAddresses = append(leaf.IPAddresses, ip.AsSlice())
	} else {
		leaf.DNSNames = append(leaf.DNSNames, host)
	}
	der, err := x509.CreateCertificate(rand.Reader, leaf, root, h.leaf.PublicKey, key)
	if err != nil {
		return nil, fmt.Errorf("sign a certificate for %q: %w", host, err)
	}
	chain := [][]byte{der}
	for block, rest := pem.Decode(r.Cross); block != nil; block, rest = pem.Decode(rest) {
		chain = append(chain, block.Bytes)
	}
	return &tls.Certificate{Certificate: chain, PrivateKey: h.certificate.PrivateKey}, nil
}
