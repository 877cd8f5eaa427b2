package clusterapi

import (
	"context"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/auth/certificates"
	"holdfast/internal/manager/auth/clusterkeys"
	"holdfast/internal/wire"
	"holdfast/manager/state/store"
)

// Access implements the Access service.
type Access struct {
	holdfast.UnimplementedAccessServer
	cfg Config
}

// NewAccess returns the Access service.
func NewAccess(cfg Config) *Access { return &Access{cfg: cfg} }

// RevokeCertificate implements holdfast.AccessServer.
func (a *Access) RevokeCertificate(ctx context.Context, r *holdfast.RevokeCertificateRequest) (*holdfast.RevokeCertificateResponse, error) {
	if wire.CheckCaller(r.NameOrSerial) != nil {
		return nil, errkind.Field("name_or_serial", "is empty, too long or not printable")
	}
	resp := &holdfast.RevokeCertificateResponse{}
	err := a.cfg.updateAnew(ctx, func(tx *store.Tx) (err error) {
		resp.Revoked, err = certificates.RevokeClientCertificates(tx, store.Clusters.Get(tx, a.cfg.ClusterID), r.NameOrSerial, r.Unlisted)
		return err
	})
	return resp, err
}

// ConfirmUnlockKey implements holdfast.AccessServer.
func (a *Access) ConfirmUnlockKey(ctx context.Context, r *holdfast.ConfirmUnlockKeyRequest) (*holdfast.ConfirmUnlockKeyResponse, error) {
	_, err := a.cfg.Store.Update(ctx, func(tx *store.Tx) error {
		return clusterkeys.ConfirmUnlockKey(tx, store.Clusters.Get(tx, a.cfg.ClusterID), r.Digest)
	})
	return &holdfast.ConfirmUnlockKeyResponse{}, err
}
