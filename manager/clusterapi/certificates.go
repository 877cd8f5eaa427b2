package clusterapi

import (
	"context"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api/holdfast"
	"holdfast/ca"
	"holdfast/errkind"
	"holdfast/internal/wire"
	"holdfast/manager/call"
	"holdfast/manager/internal/certificates"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// IssueCertificate implements holdfast.ClusterServer.
func (s *Server) IssueCertificate(ctx context.Context, r *holdfast.IssueCertificateRequest) (*holdfast.IssueCertificateResponse, error) {
	ttl, err := types.DurationFromProto(r.TTL)
	switch {
	case err != nil || ttl <= 0 || ttl > certificates.MaxClientCertificate:
		return nil, errkind.Field("ttl", "must be more than 0, and at most %v", certificates.MaxClientCertificate)
	case wire.CheckCaller(r.Name) != nil:
		return nil, errkind.Field("name", "is empty, too long or not printable")
	}
	caller := call.CallerFrom(ctx)
	valid, issuerSerial, err := within(caller, s.cfg.Clock(), ttl)
	if err != nil {
		return nil, err
	}
	resp := &holdfast.IssueCertificateResponse{}
	err = s.cfg.updateAnew(ctx, func(tx *store.Tx) (err error) {
		if store.Nodes.Get(tx, r.Name) != nil {
			return errkind.Field("name", "must not be the ID of a node")
		}
		c := store.Clusters.Get(tx, s.cfg.ClusterID)
		if err := certificates.CheckProof(c, caller.Identity, caller.Proof, tx.Now()); err != nil { // its revocation may be just ahead
			return err
		}
		resp.Roots = c.RootCA.CACert
		if resp.Certificate, err = certificates.SignPerson(c, r.CSR, r.Name, r.ReadOnly, valid); err != nil {
			return err
		}
		return certificates.RecordClientCertificate(tx, c, resp.Certificate, caller.String(), issuerSerial)
	})
	return resp, err
}

// within returns the life of a new certificate. If a person asks for it, it ends no later than theirs, whose serial is returned too.
func within(caller call.Caller, now time.Time, ttl time.Duration) (valid ca.Period, issuerSerial string, err error) {
	valid = ca.Life(now, ttl)
	switch own := caller.Proof.Expires; {
	case caller.Role != ca.Admin:
		return valid, "", nil
	case own.IsZero():
		return valid, "", errkind.New(errkind.Refused,
			"the call was forwarded by a manager of an earlier release, which does not report when the caller's certificate expires").
			WithHint("connect to the leader, or to a manager that has been upgraded")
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
