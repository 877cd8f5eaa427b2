package ca

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"time"
)

// Serving returns the TLS configuration for one connection of a client that checks the name or the IP address that it has called, as browsers and
// docker do. The certificate is made for these hosts, has no role, and is of no use to a client. The client must have a certificate of this root.
func (r *Root) Serving(now time.Time, hosts ...string) (*tls.Config, error) {
	root, rootKey, err := r.signer()
	if err != nil {
		return nil, err
	}
	leaf, err := template(Life(now, backdate))
	if err != nil {
		return nil, err
	}
	leaf.Subject.CommonName = "holdfast"
	leaf.KeyUsage, leaf.ExtKeyUsage = x509.KeyUsageDigitalSignature, []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			leaf.IPAddresses = append(leaf.IPAddresses, ip)
		} else if host != "" {
			leaf.DNSNames = append(leaf.DNSNames, host)
		}
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("generate a private key: %w", err)
	}
	der, err := x509.CreateCertificate(rand.Reader, leaf, root, key.Public(), rootKey)
	if err != nil {
		return nil, fmt.Errorf("sign a certificate for %q: %w", hosts, err)
	}
	chain := [][]byte{der}
	if cross, err := parse(r.Cross); err == nil { // for clients that got their files during the rotation
		chain = append(chain, cross[0].Raw)
	}
	clients := x509.NewCertPool()
	clients.AddCert(root)
	return &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{{Certificate: chain, PrivateKey: key}},
		ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: clients,
		SessionTicketsDisabled: true, // a session must not outlast its root
	}, nil
}
