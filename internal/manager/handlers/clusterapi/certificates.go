package clusterapi

import (
	"context"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/auth/certificates"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/model/scope"
	"holdfast/internal/wire"
	"holdfast/internal/wire/clusterformat"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// IssueCertificate implements holdfast.ClusterServer.
func (s *Server) IssueCertificate(ctx context.Context, r *holdfast.IssueCertificateRequest) (*holdfast.IssueCertificateResponse, error) {
	return s.cfg.issue(ctx, r, func(_ *store.Tx, c *api.Cluster, valid ca.Period) ([]byte, error) {
		return certificates.SignPerson(c, r.CSR, r.Name, r.ReadOnly, valid)
	})
}

// Scopes implements the Scopes service.
type Scopes struct {
	holdfast.UnimplementedScopesServer
	cfg Config
}

// NewScopes returns the Scopes service.
func NewScopes(cfg Config) *Scopes { return &Scopes{cfg: cfg} }

// IssueScopedCertificate implements holdfast.ScopesServer.
func (s *Scopes) IssueScopedCertificate(
	ctx context.Context, r *holdfast.IssueScopedCertificateRequest,
) (*holdfast.IssueCertificateResponse, error) {
	if err := scope.Check(r.Scope); err != nil {
		return nil, err
	}
	encoded, err := scope.Encode(r.Scope)
	if err != nil {
		return nil, err
	}
	sign := func(tx *store.Tx, c *api.Cluster, valid ca.Period) ([]byte, error) {
		if err := clusterformat.Check(store.FormatOf(tx), r.Scope); err != nil { // the cluster's record has a copy of the scope
			return nil, err
		}
		return certificates.Signer(c).IssueScoped(r.CSR, r.Name, c.ID, encoded, valid)
	}
	return s.cfg.issue(ctx, &holdfast.IssueCertificateRequest{Name: r.Name, TTL: r.TTL}, sign)
}

// issue checks the name and the lifetime in a request, lets sign make the certificate, and records it.
func (c *Config) issue(
	ctx context.Context, r *holdfast.IssueCertificateRequest, sign func(*store.Tx, *api.Cluster, ca.Period) ([]byte, error),
) (*holdfast.IssueCertificateResponse, error) {
	ttl, err := types.DurationFromProto(r.TTL)
	switch {
	case err != nil || ttl <= 0 || ttl > certificates.MaxClientCertificate:
		return nil, errkind.Field("ttl", "must be more than 0, and at most %v", certificates.MaxClientCertificate)
	case wire.CheckCaller(r.Name) != nil:
		return nil, errkind.Field("name", "is empty, too long or not printable")
	}
	caller := call.CallerFrom(ctx)
	valid, issuerSerial, err := within(caller, c.Clock(), ttl)
	if err != nil {
		return nil, err
	}
	resp := &holdfast.IssueCertificateResponse{}
	err = c.updateAnew(ctx, func(tx *store.Tx) (err error) {
		if store.Nodes.Get(tx, r.Name) != nil {
			return errkind.Field("name", "must not be the ID of a node")
		}
		cluster := store.Clusters.Get(tx, c.ClusterID)
		if err := certificates.CheckProof(cluster, caller.Identity, caller.Proof, tx.Now()); err != nil { // its revocation may be just ahead
			return err
		}
		resp.Roots = cluster.RootCA.CACert
		if resp.Certificate, err = sign(tx, cluster, valid); err != nil {
			return err
		}
		return certificates.RecordClientCertificate(tx, cluster, resp.Certificate, caller.String(), issuerSerial)
	})
	return resp, err
}

// within returns the life of a new certificate. If a person asks for it, it ends no later than theirs, whose serial is returned too.
func within(caller call.Caller, now time.Time, ttl time.Duration) (valid ca.Period, issuerSerial string, err error) {
	valid = ca.Life(now, ttl)
	switch own := caller.Proof.Expires; {
	case caller.Role != ca.Admin:
		return valid, "", nil
	case own.Before(valid.Until):
		valid.Until = own
	}
	return valid, caller.Proof.Serial, nil
}

// updateAnew runs fn also for the retry of a request that was carried out, since the store does not keep its reply.
func (c *Config) updateAnew(ctx context.Context, fn func(*store.Tx) error) error {
	result, err := c.Store.Update(ctx, fn)
	if err == nil && result.Replayed {
		request := state.RequestFrom(ctx)
		request.ID, request.Digest = "", nil
		_, err = c.Store.Update(state.WithRequest(ctx, request), fn)
	}
	return err
}
