package member

import (
	"context"
	"errors"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/auth/certificates"
)

func newKeychain() *ca.Keychain { return ca.NewKeychain(time.Now) }

// withConn calls fn with a connection to a manager of the swarm.
func withConn(addr string, creds credentials.TransportCredentials, fn func(grpc.ClientConnInterface) error) error {
	conn, err := dial(addr, ca.OfDocker(creds))
	if err != nil {
		return err
	}
	return errors.Join(fn(conn), conn.Close())
}

// enroll gets the first certificate of a new manager.
func enroll(ctx context.Context, addr, token string) (ca.Bundle, error) {
	var swarm certificates.RemoteCA = func(as credentials.TransportCredentials, use func(grpc.ClientConnInterface) error) error {
		return withConn(addr, as, use)
	}
	b, err := swarm.Enroll(ctx, newKeychain(), api.IssueNodeCertificateRequest{Token: token, Availability: api.NodeSpec_DRAIN})
	if err == nil {
		b.Chain, err = checkManager(b.Chain)
	}
	return b, err
}

// renew gets a certificate for a key, with the certificate before.
func renew(ctx context.Context, conn grpc.ClientConnInterface, key []byte) ([]byte, error) {
	chain, err := certificates.RemoteRequest(ctx, conn, key, api.IssueNodeCertificateRequest{Availability: api.NodeSpec_DRAIN})
	if err != nil {
		return nil, err
	}
	return checkManager(chain)
}

// checkManager refuses a certificate that is not a manager's.
func checkManager(chain []byte) ([]byte, error) {
	c, err := ca.Describe(chain)
	if err != nil {
		return nil, errkind.New(errkind.Refused, "the swarm has sent a certificate that cannot be read: %v", err)
	}
	if c.Owner.Role != ca.Manager {
		return nil, errkind.New(errkind.Refused, "the swarm issued a worker certificate to node %s, but a manager certificate is required",
			c.Owner.Name).
			WithHint("use the manager join token: docker swarm join-token manager")
	}
	return chain, nil
}
