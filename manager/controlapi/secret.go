package controlapi

import (
	"context"

	"holdfast/api"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state/store"
)

// CreateSecret creates a secret. The reply does not hold its data.
func (s *Server) CreateSecret(ctx context.Context, req *api.CreateSecretRequest) (*api.CreateSecretResponse, error) {
	o, err := write(ctx, s, store.Secrets, func(tx *store.Tx) (*api.Secret, error) {
		return rules.CreateSecret(tx, req.Spec)
	})
	if err != nil {
		return nil, err
	}
	return &api.CreateSecretResponse{Secret: o}, nil
}

// GetSecret returns a secret without its data.
func (s *Server) GetSecret(ctx context.Context, req *api.GetSecretRequest) (*api.GetSecretResponse, error) {
	o, err := get(ctx, s, store.Secrets, req.SecretID)
	if err != nil {
		return nil, err
	}
	return &api.GetSecretResponse{Secret: o}, nil
}

// UpdateSecret replaces the labels of a secret. The reply does not hold its data.
func (s *Server) UpdateSecret(ctx context.Context, req *api.UpdateSecretRequest) (*api.UpdateSecretResponse, error) {
	o, err := write(ctx, s, store.Secrets, func(tx *store.Tx) (*api.Secret, error) {
		if err := rights.Of(ctx).CheckInStack(tx, store.Secrets.AnyTable, req.SecretID); err != nil {
			return nil, err
		}
		return rules.UpdateSecret(tx, req.SecretID, req.SecretVersion, req.Spec)
	})
	if err != nil {
		return nil, err
	}
	return &api.UpdateSecretResponse{Secret: o}, nil
}

// RemoveSecret removes a secret that no service uses.
func (s *Server) RemoveSecret(ctx context.Context, req *api.RemoveSecretRequest) (*api.RemoveSecretResponse, error) {
	if err := remove(ctx, s, rules.RemoveSecret, req.SecretID); err != nil {
		return nil, err
	}
	return &api.RemoveSecretResponse{}, nil
}

// ListSecrets returns secrets without their data, in the order of their IDs.
func (s *Server) ListSecrets(ctx context.Context, req *api.ListSecretsRequest) (*api.ListSecretsResponse, error) {
	f, err := selectByEither(store.Secrets.AnyTable, req.Filters)
	if err != nil {
		return nil, err
	}
	p, err := list[*api.Secret](ctx, s, req, f, nil)
	if err != nil {
		return nil, err
	}
	return &api.ListSecretsResponse{Secrets: p.objects, Continue: p.next, Remaining: p.remaining}, nil
}
