package ca

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
)

// Keychain holds the certificate of a process and the roots that it trusts. Both can be replaced while connections are
// made. New connections use the new ones.
type Keychain struct {
	// Refused is called when a peer's certificate is not valid. It may be nil, and must be set before the keychain is used.
	Refused func(peer net.Addr, reason error)

	clock func() time.Time
	held  atomic.Pointer[held]
}

type held struct {
	certificate *tls.Certificate // nil: none yet
	leaf        *x509.Certificate
	roots       *x509.CertPool
}

// NewKeychain returns a keychain that trusts nobody and has no certificate.
func NewKeychain(clock func() time.Time) *Keychain {
	k := &Keychain{clock: clock}
	k.held.Store(&held{roots: x509.NewCertPool()})
	return k
}

// Replace replaces the certificate and the trusted roots. A bundle without a chain has no certificate. If the
// certificate is not valid now, or not signed by one of the roots, nothing changes.
func (k *Keychain) Replace(b Bundle) error {
	certificates, err := parse(b.Roots)
	if err != nil {
		return fmt.Errorf("trusted root CA certificates: %w", err)
	}
	h := &held{roots: x509.NewCertPool()}
	for _, c := range certificates {
		h.roots.AddCert(c)
	}
	if len(b.Chain) > 0 {
		pair, err := tls.X509KeyPair(b.Chain, b.Key)
		if err != nil {
			return fmt.Errorf("cannot use the certificate with its private key: %w", err)
		}
		h.certificate, h.leaf = &pair, pair.Leaf
		if err := h.verify(k.clock()); err != nil {
			return err
		}
	}
	k.held.Store(h)
	return nil
}

func (h *held) verify(now time.Time) error {
	rest := x509.NewCertPool()
	for _, der := range h.certificate.Certificate[1:] {
		c, err := x509.ParseCertificate(der)
		if err != nil {
			return fmt.Errorf("certificate chain: %w", err)
		}
		rest.AddCert(c)
	}
	_, err := h.leaf.Verify(x509.VerifyOptions{
		Roots: h.roots, Intermediates: rest, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	})
	if err != nil {
		return fmt.Errorf("certificate of %s: %w", h.leaf.Subject.CommonName, err)
	}
	return nil
}

// Valid returns the time in which the present certificate is valid; none if there is no certificate.
func (k *Keychain) Valid() Period {
	h := k.held.Load()
	if h.leaf == nil {
		return Period{}
	}
	return Period{h.leaf.NotBefore, h.leaf.NotAfter}
}

// IssuerKeyID returns the key ID of the CA that has signed the present certificate, or "" if there is no certificate.
func (k *Keychain) IssuerKeyID() string { return Certificate{leaf: k.held.Load().leaf}.IssuerKeyID() }

// Renewal returns when a certificate is to be renewed: at a random point between half and four fifths of its life, so
// that nodes that joined together do not all renew together.
func (p Period) Renewal() time.Time {
	life := p.Until.Sub(p.From)
	const earliest, spread = 0.5, 0.3
	return p.From.Add(time.Duration((earliest + spread*rand.Float64()) * float64(life)))
}

// Server returns the credentials of a server. Clients may connect without a certificate; one that they give must be
// valid.
func (k *Keychain) Server() credentials.TransportCredentials { return tlsCredentials{chain: k} }

// ServerWith is like Server, but also accepts clients that ask for another protocol than HTTP/2 by ALPN.
func (k *Keychain) ServerWith(protocol string) credentials.TransportCredentials {
	return tlsCredentials{chain: k, protocol: protocol}
}

// Client returns the credentials of a client that calls managers.
func (k *Keychain) Client() credentials.TransportCredentials {
	return tlsCredentials{chain: k, name: string(Manager)}
}

// Anonymous returns the credentials of a client that shows no certificate.
func (k *Keychain) Anonymous() credentials.TransportCredentials {
	return tlsCredentials{chain: k, name: serverName, anonymous: true}
}

// FirstContact returns the credentials of a client that does not know the cluster's root yet. They accept every server:
// use them for nothing but to ask for the root, and check that with CheckRoot.
func FirstContact() credentials.TransportCredentials {
	return tlsCredentials{chain: NewKeychain(time.Now), name: serverName, trusting: true}
}

// OfDocker returns a client's credentials that also accept TLS 1.2, for managers that are Docker Engines.
func OfDocker(creds credentials.TransportCredentials) credentials.TransportCredentials {
	if c, ok := creds.(tlsCredentials); ok {
		c.oldest = tls.VersionTLS12
		return c
	}
	return creds
}

// tlsCredentials are gRPC's TLS credentials, but for two things: the certificate and the roots may change, and a peer
// need not choose a protocol by ALPN. Docker Engines stop doing that once they have renewed their certificate.
type tlsCredentials struct {
	chain *Keychain
	name  string // of the server, for a client

	trusting  bool // accept every server
	anonymous bool // show no certificate

	protocol string // an ALPN name that a server offers beside h2; may be empty
	oldest   uint16 // version of TLS; 0: 1.3

	address *addressed // nil: clients cannot verify this server by its address
}

func (c tlsCredentials) config() *tls.Config {
	h := c.chain.held.Load()
	config := &tls.Config{
		MinVersion: cmp.Or(c.oldest, tls.VersionTLS13), NextProtos: []string{"h2"}, Time: c.chain.clock,
		ServerName: c.name, RootCAs: h.roots, ClientCAs: h.roots, ClientAuth: tls.VerifyClientCertIfGiven,
		InsecureSkipVerify: c.trusting, //nolint:gosec // see FirstContact
	}
	if c.protocol != "" {
		config.NextProtos = append(config.NextProtos, c.protocol)
	}
	switch {
	case h.certificate == nil || c.anonymous:
	case c.address != nil:
		config.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			return c.address.certificate(h, hello.ServerName), nil
		}
	default:
		config.Certificates = []tls.Certificate{*h.certificate}
	}
	return config
}

// ClientHandshake implements credentials.TransportCredentials.
func (c tlsCredentials) ClientHandshake(ctx context.Context, _ string, conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return c.handshake(ctx, tls.Client(conn, c.config()))
}

// ServerHandshake implements credentials.TransportCredentials. The server bounds its time.
func (c tlsCredentials) ServerHandshake(conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return c.handshake(context.Background(), tls.Server(conn, c.config()))
}

func (c tlsCredentials) handshake(ctx context.Context, conn *tls.Conn) (net.Conn, credentials.AuthInfo, error) {
	if err := conn.HandshakeContext(ctx); err != nil {
		if invalid, ok := errors.AsType[*tls.CertificateVerificationError](err); ok && c.chain.Refused != nil {
			c.chain.Refused(conn.RemoteAddr(), invalid.Err)
		}
		return nil, nil, errors.Join(err, conn.Close())
	}
	return conn, credentials.TLSInfo{
		State:          conn.ConnectionState(),
		CommonAuthInfo: credentials.CommonAuthInfo{SecurityLevel: credentials.PrivacyAndIntegrity},
	}, nil
}

// Info implements credentials.TransportCredentials.
func (c tlsCredentials) Info() credentials.ProtocolInfo {
	return credentials.ProtocolInfo{SecurityProtocol: "tls"}
}

// Clone implements credentials.TransportCredentials.
func (c tlsCredentials) Clone() credentials.TransportCredentials { return c }

// OverrideServerName implements credentials.TransportCredentials.
func (tlsCredentials) OverrideServerName(string) error {
	return errors.New("the server name cannot be overridden: it is always the server's role")
}

// PeerOf returns who is at the other end of a call's connection: nobody, if the peer has no certificate. A connection
// can last longer than the certificate, which expires at the returned time.
func PeerOf(ctx context.Context) (who Identity, expires time.Time, err error) {
	p, ok := peer.FromContext(ctx)
	if !ok {
		return Identity{}, time.Time{}, nil
	}
	info, _ := p.AuthInfo.(credentials.TLSInfo)
	if len(info.State.VerifiedChains) == 0 {
		return Identity{}, time.Time{}, nil
	}
	c := info.State.VerifiedChains[0][0]
	who, err = IdentityOf(c)
	return who, c.NotAfter, err
}
