package certificates

import (
	"bytes"
	"context"
	"errors"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/wire"
	"holdfast/internal/wire/connection"
)

// This file gets roots and certificates from the CA of a manager, be that Holdfast's or Docker's.

const (
	statusTimeout = 5 * time.Second // of one question whether a certificate is ready
	statusPause   = 200 * time.Millisecond
)

// RemoteCA calls use with a connection to a manager, which has the credentials.
type RemoteCA func(as credentials.TransportCredentials, use func(grpc.ClientConnInterface) error) error

// RemoteAt returns the manager at an address.
func RemoteAt(addr string) RemoteCA {
	return func(as credentials.TransportCredentials, use func(grpc.ClientConnInterface) error) error {
		conn, err := connection.New(addr, as, time.Second)
		if err != nil {
			return err
		}
		return errors.Join(use(conn), conn.Close())
	}
}

// Root asks for the cluster's root. With ca.FirstContact anybody may answer: check the root before using it.
func (m RemoteCA) Root(ctx context.Context, as credentials.TransportCredentials) (root []byte, err error) {
	err = m(as, func(conn grpc.ClientConnInterface) error {
		resp, err := api.NewCAClient(conn).GetRootCACertificate(ctx, &api.GetRootCACertificateRequest{})
		root = resp.GetCertificate()
		return errkind.FromStatus(err)
	})
	return root, err
}

// IsEngine reports whether a Docker Engine answers. Every release of managerd names its cluster in a trailer, and no engine passes that on.
func (m RemoteCA) IsEngine(ctx context.Context) bool {
	var trailer metadata.MD
	err := m(ca.FirstContact(), func(conn grpc.ClientConnInterface) error {
		_, err := api.NewCAClient(conn).GetRootCACertificate(ctx, &api.GetRootCACertificateRequest{}, grpc.Trailer(&trailer))
		return err
	})
	return err == nil && len(trailer.Get(wire.Cluster)) == 0
}

// LaterRoot asks for the cluster's root, and fails unless that is a trusted one, or has replaced one.
func (m RemoteCA) LaterRoot(ctx context.Context, trusted []byte) (root []byte, err error) {
	err = m(ca.FirstContact(), func(conn grpc.ClientConnInterface) error {
		resp, err := api.NewCAClient(conn).GetRootCACertificate(ctx, &api.GetRootCACertificateRequest{})
		if err != nil {
			return errkind.FromStatus(err)
		}
		root = resp.Certificate
		return ca.CheckDescent(root, resp.Lineage, trusted)
	})
	return root, err
}

// Enroll gets a node's first certificate, for a new key. It trusts nobody but the owner of the root whose digest is in the token, and
// gives that root to keys.
func (m RemoteCA) Enroll(ctx context.Context, keys *ca.Keychain, r api.IssueNodeCertificateRequest) (b ca.Bundle, err error) {
	if b.Roots, err = m.Root(ctx, ca.FirstContact()); err != nil {
		return b, err
	}
	if err := ca.CheckRoot(r.Token, b.Roots); err != nil {
		return b, err
	}
	if err := keys.Replace(b); err != nil {
		return b, err
	}
	if b.Key, _, err = ca.NewRequest(); err != nil {
		return b, err
	}
	b.Chain, err = m.Certificate(ctx, keys.Anonymous(), b.Key, r)
	return b, err
}

// Certificate is Request, on a connection of its own.
func (m RemoteCA) Certificate(
	ctx context.Context, as credentials.TransportCredentials, key []byte, r api.IssueNodeCertificateRequest,
) (chain []byte, err error) {
	err = m(as, func(conn grpc.ClientConnInterface) error {
		chain, err = RemoteRequest(ctx, conn, key, r)
		return err
	})
	return chain, err
}

// RemoteRequest gets a certificate for a key. Holdfast answers with it, and a swarm must be asked until it is signed.
func RemoteRequest(
	ctx context.Context, conn grpc.ClientConnInterface, key []byte, r api.IssueNodeCertificateRequest,
) (chain []byte, err error) {
	if r.CSR, err = ca.Request(key); err != nil {
		return nil, err
	}
	client := api.NewNodeCAClient(conn)
	issued, err := client.IssueNodeCertificate(ctx, &r)
	if err != nil || len(issued.Certificate) > 0 {
		return issued.GetCertificate(), errkind.FromStatus(err)
	}
	for {
		if chain, err := ready(ctx, client, issued.NodeID, r.CSR); err != nil || chain != nil {
			return chain, err
		}
		select {
		case <-time.After(statusPause):
		case <-ctx.Done():
			return nil, errkind.New(errkind.DeadlineReached, "the swarm did not sign the certificate of node %s in time", issued.NodeID).
				WithHint("try again, and remove this node: docker node rm --force %s", issued.NodeID)
		}
	}
}

// ready returns the certificate for a request, or nil if it is not signed yet. The call waits for it.
func ready(ctx context.Context, client api.NodeCAClient, nodeID string, csr []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	resp, err := client.NodeCertificateStatus(ctx, &api.NodeCertificateStatusRequest{NodeID: nodeID})
	if errkind.Is(errkind.FromStatus(err), errkind.NotFound) {
		return nil, errkind.New(errkind.Refused, "node %s was removed before its certificate was issued", nodeID)
	}
	if err != nil {
		return nil, nil //nolint:nilnil,nilerr // it took too long, or the leader changes: ask again
	}
	switch c := resp.Certificate; resp.Status.GetState() {
	case api.IssuanceStatus_ISSUED:
		if c != nil && bytes.Equal(c.CSR, csr) {
			return c.Certificate, nil
		}
	case api.IssuanceStatus_FAILED:
		return nil, errkind.New(errkind.Refused, "the swarm did not sign the certificate of node %s: %s", nodeID, resp.Status.GetErr())
	}
	return nil, nil //nolint:nilnil // not yet
}
