package ca_test

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"testing"
	"time"

	"holdfast/internal/ca"
)

// The certificate for the address follows the host and the root, and the server stays reachable by its role whatever those are.
func TestServerAt(t *testing.T) {
	first, errFirst := ca.NewRoot(time.Now())
	next, errNext := ca.NewRoot(time.Now())
	if err := errors.Join(errFirst, errNext); err != nil {
		t.Fatal(err)
	}
	keys := ca.NewKeychain(time.Now)
	b, err := first.NewBundle(ca.Identity{Name: "node", Role: ca.Manager, Cluster: "cluster"}, ca.Life(time.Now(), time.Hour))
	if err := errors.Join(err, first.CrossSign(next), keys.Replace(b)); err != nil {
		t.Fatal(err)
	}
	var host string
	var signer *ca.Root
	server := keys.ServerAt("", func() (string, *ca.Root) { return host, signer })
	// shown returns the chain that a client gets which asks for a name.
	shown := func(name string) []*x509.Certificate {
		near, far := net.Pipe()
		defer near.Close()
		defer far.Close()
		go server.ServerHandshake(far)                                                    //nolint:errcheck // the client sees a failure too
		conn := tls.Client(near, &tls.Config{ServerName: name, InsecureSkipVerify: true}) //nolint:gosec // the test verifies the chain
		if err := conn.HandshakeContext(t.Context()); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		return conn.ConnectionState().PeerCertificates
	}
	verify := func(chain []*x509.Certificate, name string, trusted *ca.Root) error {
		o := x509.VerifyOptions{DNSName: name, Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool()}
		o.Roots.AppendCertsFromPEM(trusted.Certificate)
		for _, c := range chain[1:] {
			o.Intermediates.AddCert(c)
		}
		_, err := chain[0].Verify(o)
		return err
	}
	for _, c := range []struct {
		what, host, dialed string
		signer, trusted    *ca.Root
		valid              bool
	}{
		{"before the state is loaded", "192.0.2.1", "192.0.2.1", nil, first, false},
		{"an IPv4 address", "192.0.2.1", "192.0.2.1", first, first, true},
		{"a former address", "192.0.2.2", "192.0.2.1", first, first, false},
		{"an IPv6 address with a zone", "fe80::1%eth0", "fe80::1", first, first, true},
		{"a name that no certificate can hold", "bücher.example", "192.0.2.1", first, first, false},
		{"a name", "a.example", "a.example", first, first, true},
		{"the next root", "a.example", "a.example", next, next, true},
		{"a client that trusts only the former root", "a.example", "a.example", next, first, true},
	} {
		host, signer = c.host, c.signer
		chain := shown(c.dialed)
		if err := verify(chain, c.dialed, c.trusted); (err == nil) != c.valid {
			t.Errorf("%s: %v", c.what, err)
		}
		if err := verify(chain, string(ca.Manager), c.trusted); err != nil {
			t.Errorf("%s, verified by its role: %v", c.what, err)
		}
	}
}
