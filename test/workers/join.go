package workers

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/wire/codec"
)

// The names that an engine expects in the certificate of a manager, before and after it has a certificate of its own.
const (
	issuer  = "swarm-ca"
	manager = "swarm-manager"
)

// Join lets a new engine join the cluster of a manager. The engine connects from an IP address of its own.
func Join(ctx context.Context, addr, token, from string) (*Worker, error) {
	w := &Worker{from: from, managers: managers{addr: 0}, alpn: true, containers: map[string]*container{}, secrets: map[string][]byte{}}
	conn, err := w.dial(addr, &tls.Config{InsecureSkipVerify: true}) //nolint:gosec // the token has the root's digest
	if err != nil {
		return nil, err
	}
	root, err := api.NewCAClient(conn).GetRootCACertificate(ctx, &api.GetRootCACertificateRequest{})
	if err = errors.Join(errkind.FromStatus(err), conn.Close()); err != nil {
		return nil, err
	}
	if err := ca.CheckRoot(token, root.Certificate); err != nil {
		return nil, err
	}
	w.roots = x509.NewCertPool()
	w.roots.AppendCertsFromPEM(root.Certificate)
	return w, w.certify(ctx, token)
}

// Renew gets another certificate. Like a real engine, it connects without ALPN from then on.
func (w *Worker) Renew(ctx context.Context) error {
	err := w.certify(ctx, "")
	w.mu.Lock()
	defer w.mu.Unlock()
	w.alpn = false
	return err
}

// certify gets a certificate with a token, or with the present certificate.
func (w *Worker) certify(ctx context.Context, token string) error {
	key, request, err := ca.NewRequest()
	if err != nil {
		return err
	}
	config := &tls.Config{RootCAs: w.roots, ServerName: issuer}
	if token == "" {
		config = w.config()
	}
	conn, err := w.dial(w.manager(), config)
	if err != nil {
		return err
	}
	defer conn.Close()
	client := api.NewNodeCAClient(conn)
	issued, err := client.IssueNodeCertificate(ctx, &api.IssueNodeCertificateRequest{CSR: request, Token: token})
	if err != nil {
		return errkind.FromStatus(err)
	}
	for ctx.Err() == nil {
		status, err := client.NodeCertificateStatus(ctx, &api.NodeCertificateStatusRequest{NodeID: issued.NodeID})
		if err != nil {
			return errkind.FromStatus(err)
		}
		if status.Status.State != api.IssuanceStatus_ISSUED || string(status.Certificate.CSR) != string(request) {
			time.Sleep(pause)
			continue
		}
		pair, err := tls.X509KeyPair(status.Certificate.Certificate, key)
		w.mu.Lock()
		defer w.mu.Unlock()
		w.ID, w.certificate = issued.NodeID, pair
		return err
	}
	return ctx.Err()
}

// config returns the engine's TLS configuration.
func (w *Worker) config() *tls.Config {
	w.mu.Lock()
	defer w.mu.Unlock()
	c := &tls.Config{RootCAs: w.roots, ServerName: manager, Certificates: []tls.Certificate{w.certificate}}
	if w.alpn {
		c.NextProtos = []string{"h2"}
	}
	return c
}

// dial does the TLS handshake itself, since the credentials of gRPC insist on ALPN.
func (w *Worker) dial(addr string, config *tls.Config) (*grpc.ClientConn, error) {
	dialer := &tls.Dialer{Config: config, NetDialer: &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(w.from)}}}
	conn, err := grpc.NewClient("passthrough:///"+addr, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) { return dialer.DialContext(ctx, "tcp", addr) }),
		grpc.WithDefaultCallOptions(grpc.ForceCodecV2(codec.New())))
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", addr, err)
	}
	return conn, nil
}
