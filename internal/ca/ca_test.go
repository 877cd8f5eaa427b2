package ca_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/test/bufconn"

	"holdfast/errkind"
	"holdfast/internal/ca"
)

const day = 24 * time.Hour

// start is the time at which a test begins.
var start = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

func newRoot(t testing.TB, now time.Time) *ca.Root {
	t.Helper()
	r, err := ca.NewRoot(now)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// node is a certificate with its key.
type node struct{ chain, key []byte }

func issue(t testing.TB, r *ca.Root, who ca.Identity, valid ca.Period) node {
	t.Helper()
	key, request, err := ca.NewRequest()
	if err != nil {
		t.Fatal(err)
	}
	chain, err := r.Issue(request, who, valid)
	if err != nil {
		t.Fatal(err)
	}
	return node{chain, key}
}

func leaf(t testing.TB, chain []byte) *x509.Certificate {
	t.Helper()
	block, _ := pem.Decode(chain)
	c, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// A certificate has what Docker Engines look for.
func TestIssue(t *testing.T) {
	who := ca.Identity{Name: "node1", Role: ca.Manager, Cluster: "cluster1"}
	c := leaf(t, issue(t, newRoot(t, start), who, ca.Life(start, 90*day)).chain)
	if !slices.Equal(c.DNSNames, []string{"swarm-manager", "node1", "swarm-ca"}) {
		t.Errorf("DNS names %v", c.DNSNames)
	}
	if !slices.Equal(c.ExtKeyUsage, []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}) || c.IsCA {
		t.Errorf("key usages %v, authority: %v", c.ExtKeyUsage, c.IsCA)
	}
	if !c.NotBefore.Equal(start.Add(-time.Hour)) || !c.NotAfter.Equal(start.Add(90*day)) {
		t.Errorf("valid from %v to %v", c.NotBefore, c.NotAfter)
	}
	if got, err := ca.IdentityOf(c); err != nil || got != who {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestIssueRefuses(t *testing.T) {
	r := newRoot(t, start)
	_, request, err := ca.NewRequest()
	if err != nil {
		t.Fatal(err)
	}
	block, _ := pem.Decode(request)
	block.Bytes[len(block.Bytes)-1] ^= 1
	for name, bad := range map[string][]byte{
		"nothing": nil, "no PEM": []byte("x"), "a certificate": r.Certificate, "another signature": pem.EncodeToMemory(block),
	} {
		if _, err := r.Issue(bad, ca.Identity{Name: "a", Role: ca.Worker}, ca.Life(start, day)); !errkind.Is(err, errkind.Invalid) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// The CA keys of Docker's swarms have another format.
func TestIssueWithOldKey(t *testing.T) {
	r := newRoot(t, start)
	block, _ := pem.Decode(r.Key)
	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	old, err := x509.MarshalECPrivateKey(key.(*ecdsa.PrivateKey))
	if err != nil {
		t.Fatal(err)
	}
	r.Key = pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: old})
	issue(t, r, ca.Identity{Name: "node1", Role: ca.Manager, Cluster: "cluster1"}, ca.Life(start, day))
}

// docker swarm ca --ca-key stores an RSA key as it was given, which is often PKCS #1.
func TestIssueWithRSAKey(t *testing.T) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		NotBefore: start.Add(-day), NotAfter: start.Add(100 * day), IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	r := newRoot(t, start)
	r.Certificate = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})
	r.Key = pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})
	issue(t, r, ca.Identity{Name: "node1", Role: ca.Manager, Cluster: "cluster1"}, ca.Life(start, day))
}

func TestRenewal(t *testing.T) {
	p := ca.Life(start, 90*day)
	for range 1000 {
		done := p.Renewal().Sub(p.From).Hours() / p.Until.Sub(p.From).Hours()
		if done < 0.5 || done > 0.8 {
			t.Fatalf("renewed after %v of its life", done)
		}
	}
}

func TestTokens(t *testing.T) {
	root, other := newRoot(t, start).Certificate, newRoot(t, start).Certificate
	seen := map[string]bool{}
	for range 100 {
		token := ca.NewToken(root)
		if seen[token] || len(token) != len("SWMTKN-1-")+50+1+25 {
			t.Fatalf("%q", token)
		}
		seen[token] = true
		if err := ca.CheckRoot(token, root); err != nil {
			t.Error(err)
		}
		if err := ca.CheckRoot(token, other); err == nil || strings.Contains(err.Error(), token) {
			t.Errorf("for another root: %v", err)
		}
	}
	for _, bad := range []string{"", "SWMTKN-1-", "SWMTKN-1-" + strings.Repeat("0", 76)} {
		if ca.CheckRoot(bad, root) == nil {
			t.Errorf("%q was accepted", bad)
		}
	}
	if !ca.SameToken("a", "a") || ca.SameToken("a", "b") || ca.SameToken("", "") {
		t.Error("tokens compare wrongly")
	}
}

func FuzzToken(f *testing.F) {
	root := newRoot(f, start).Certificate
	good := ca.NewToken(root)
	f.Add(good)
	f.Add("SWMTKN-1-x-y")
	f.Fuzz(func(t *testing.T, token string) {
		if ca.CheckRoot(token, root) == nil && len(token) != len(good) {
			t.Errorf("%q was accepted", token)
		}
	})
}

func FuzzRequest(f *testing.F) {
	r := newRoot(f, start)
	_, request, err := ca.NewRequest()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(request)
	f.Fuzz(func(t *testing.T, request []byte) {
		chain, err := r.Issue(request, ca.Identity{Name: "n", Role: ca.Worker, Cluster: "c"}, ca.Life(start, day))
		if err != nil {
			return
		}
		if who, err := ca.IdentityOf(leaf(t, chain)); err != nil || who.Role != ca.Worker || who.Name != "n" {
			t.Errorf("the request decided who it is for: %+v, %v", who, err)
		}
	})
}

// keychain returns a keychain at a time.
func keychain(t testing.TB, n node, roots []byte, now time.Time) *ca.Keychain {
	t.Helper()
	k := ca.NewKeychain(func() time.Time { return now })
	if err := k.Replace(ca.Bundle{Chain: n.chain, Key: n.key, Roots: roots}); err != nil {
		t.Fatal(err)
	}
	return k
}

// call makes one call from a client to a server, and returns whom the server saw.
func call(t testing.TB, server, client credentials.TransportCredentials) (ca.Identity, error) {
	t.Helper()
	var seen ca.Identity
	var seenErr error
	l := bufconn.Listen(1 << 16)
	s := grpc.NewServer(grpc.Creds(server), grpc.UnaryInterceptor(
		func(ctx context.Context, r any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
			seen, _, seenErr = ca.PeerOf(ctx)
			return handle(ctx, r)
		}))
	healthpb.RegisterHealthServer(s, health.NewServer())
	done := make(chan error, 1)
	go func() { done <- s.Serve(l) }()
	conn, err := grpc.NewClient("passthrough:x", grpc.WithTransportCredentials(client),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return l.DialContext(ctx) }))
	if err != nil {
		t.Fatal(err)
	}
	_, callErr := healthpb.NewHealthClient(conn).Check(t.Context(), &healthpb.HealthCheckRequest{})
	closeErr := conn.Close()
	s.Stop()
	if err := errors.Join(closeErr, <-done); err != nil {
		t.Error(err)
	}
	if callErr != nil {
		return seen, callErr
	}
	return seen, seenErr
}

func TestRefusalIsReported(t *testing.T) {
	root, who := newRoot(t, start), ca.Identity{Name: "m", Role: ca.Manager, Cluster: "c"}
	ahead := start.Add(2 * time.Hour)
	server := keychain(t, issue(t, root, who, ca.Life(start, day)), root.Certificate, start)
	reasons := make(chan error, 1)
	server.Refused = func(_ net.Addr, reason error) {
		select {
		case reasons <- reason:
		default:
		}
	}
	early := keychain(t, issue(t, root, who, ca.Life(ahead, day)), root.Certificate, ahead)
	if _, err := call(t, server.Server(), early.Client()); err == nil {
		t.Fatal("a certificate that is not valid yet was accepted")
	}
	if reason := <-reasons; !strings.Contains(reason.Error(), "not yet valid") {
		t.Errorf("the reason is %v", reason)
	}
}

func TestWhoMayConnect(t *testing.T) {
	root, other := newRoot(t, start), newRoot(t, start)
	who := ca.Identity{Name: "m", Role: ca.Manager, Cluster: "c"}
	worker := ca.Identity{Name: "w", Role: ca.Worker, Cluster: "c"}
	server := keychain(t, issue(t, root, who, ca.Life(start, 90*day)), root.Certificate, start)
	got, err := call(t, server.Server(), keychain(t, issue(t, root, worker, ca.Life(start, day)), root.Certificate, start).Client())
	if err != nil || got != worker {
		t.Errorf("a worker: %+v, %v", got, err)
	}
	for name, stranger := range map[string]credentials.TransportCredentials{
		"without a certificate": keychain(t, node{}, root.Certificate, start).Client(), "at first contact": ca.FirstContact(),
	} {
		if got, err := call(t, server.Server(), stranger); err != nil || got != (ca.Identity{}) {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
	if _, err := call(t, server.Server(), ca.NewKeychain(time.Now).Client()); err == nil {
		t.Error("a client that trusts nobody called")
	}
	if _, err := call(t, server.Server(), keychain(t, node{}, other.Certificate, start).Client()); err == nil {
		t.Error("a client that trusts another root called")
	}
	// What a client's own keychain would not take, sent all the same.
	for name, bad := range map[string]node{
		"of another root": issue(t, other, worker, ca.Life(start, day)),
		"expired":         issue(t, root, worker, ca.Period{From: start.Add(-2 * day), Until: start.Add(-day)}),
		"not valid yet":   issue(t, root, worker, ca.Period{From: start.Add(day), Until: start.Add(2 * day)}),
	} {
		pair, err := tls.X509KeyPair(bad.chain, bad.key)
		if err != nil {
			t.Fatal(err)
		}
		client := credentials.NewTLS(&tls.Config{Certificates: []tls.Certificate{pair}, InsecureSkipVerify: true}) //nolint:gosec // it is a stranger
		if got, err := call(t, server.Server(), client); err == nil {
			t.Errorf("%s: called as %+v", name, got)
		}
		k := keychain(t, node{}, root.Certificate, start)
		if k.Replace(ca.Bundle{Chain: bad.chain, Key: bad.key, Roots: root.Certificate}) == nil {
			t.Errorf("%s: a keychain took it", name)
		}
	}
	// A worker cannot pass for a manager.
	if _, err := call(t, keychain(t, issue(t, root, worker, ca.Life(start, day)), root.Certificate, start).Server(),
		keychain(t, node{}, root.Certificate, start).Client()); err == nil {
		t.Error("a worker was taken for a manager")
	}
}

// Docker Engines choose no protocol by ALPN once they have renewed their certificate.
func TestWithoutALPN(t *testing.T) {
	root := newRoot(t, start)
	server := keychain(t, issue(t, root, ca.Identity{Name: "m", Role: ca.Manager, Cluster: "c"}, ca.Life(start, day)), root.Certificate, start)
	a, b := net.Pipe()
	done := make(chan error, 1)
	go func() {
		_, _, err := server.Server().ServerHandshake(a)
		done <- err
	}()
	client := tls.Client(b, &tls.Config{InsecureSkipVerify: true}) //nolint:gosec // only the handshake matters
	if err := client.HandshakeContext(t.Context()); err != nil {
		t.Error(err)
	}
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// During a rotation nodes that trust only the old root accept certificates of the new one, and the reverse once all have
// the new root.
func TestRotation(t *testing.T) {
	old, next := newRoot(t, start), newRoot(t, start)
	who := ca.Identity{Name: "m", Role: ca.Manager, Cluster: "c"}
	before := issue(t, old, who, ca.Life(start, day))
	if err := old.CrossSign(next); err != nil {
		t.Fatal(err)
	}
	renewed := issue(t, next, who, ca.Life(start, day))
	for _, c := range []struct {
		name           string
		server, client node
		trusted        []byte
	}{
		{"renewed server", renewed, before, old.Certificate},
		{"renewed client", before, renewed, old.Certificate},
		{"both renewed, new root", renewed, renewed, next.Certificate},
	} {
		server, client := keychain(t, c.server, c.trusted, start), keychain(t, c.client, c.trusted, start)
		if got, err := call(t, server.Server(), client.Client()); err != nil || got != who {
			t.Errorf("%s: %+v, %v", c.name, got, err)
		}
	}
	if err := keychain(t, node{}, next.Certificate, start).Replace(ca.Bundle{Chain: before.chain, Key: before.key, Roots: next.Certificate}); err == nil {
		t.Error("the new root accepts a certificate that was not renewed")
	}
}

func TestBundle(t *testing.T) {
	old, next := newRoot(t, start), newRoot(t, start)
	if err := old.CrossSign(next); err != nil {
		t.Fatal(err)
	}
	n := issue(t, next, ca.Identity{Name: "alice", Role: ca.Admin, Cluster: "c"}, ca.Life(start, day))
	want := ca.Bundle{Chain: n.chain, Key: n.key, Roots: old.Certificate}
	got, err := ca.ParseBundle(want.Encode())
	if err != nil || string(got.Chain) != string(want.Chain) || string(got.Key) != string(want.Key) || string(got.Roots) != string(want.Roots) {
		t.Errorf("%+v, %v", got, err)
	}
	for _, bad := range [][]byte{nil, n.chain, n.key, append(want.Encode(), 'x')} {
		if _, err := ca.ParseBundle(bad); err == nil {
			t.Errorf("%.30q was accepted", bad)
		}
	}
}
