package dockerapi

import (
	"context"
	"net/http"

	"github.com/moby/moby/api/types/swarm"

	"holdfast/api"
	"holdfast/internal/model/convert"
)

func (s *Server) listSecrets(ctx context.Context, q *request) error {
	f, err := q.filters("name", "names", "id", "label")
	if err != nil {
		return err
	}
	asked := &api.ListSecretsRequest_Filters{Names: f["names"], NamePrefixes: f["name"], IDPrefixes: f["id"], Labels: f.Labels("label")}
	return replyList(q, s.client.Secrets(ctx, asked), convert.Secret)
}

func (s *Server) createSecret(ctx context.Context, q *request) error {
	var in swarm.SecretSpec
	if err := q.decode(&in); err != nil {
		return err
	}
	o := &api.Secret{Spec: *convert.SecretSpec(&in)}
	if err := s.create(ctx, o); err != nil {
		return err
	}
	return q.reply(http.StatusCreated, swarm.SecretCreateResponse{ID: o.ID})
}

func (s *Server) updateSecret(ctx context.Context, q *request) error {
	var in swarm.SecretSpec
	version, err := q.decodeUpdate("secret", &in)
	if err != nil {
		return err
	}
	o, err := resolve[*api.Secret](ctx, s, q.name)
	if err == nil {
		_, err = s.client.Control().UpdateSecret(ctx, &api.UpdateSecretRequest{SecretID: o.ID, SecretVersion: version, Spec: convert.SecretSpec(&in)})
	}
	return q.done(http.StatusOK, err)
}

func (s *Server) removeSecret(ctx context.Context, q *request) error {
	o, err := resolve[*api.Secret](ctx, s, q.name)
	if err == nil {
		_, err = s.client.Control().RemoveSecret(ctx, &api.RemoveSecretRequest{SecretID: o.ID})
	}
	return q.done(http.StatusNoContent, err)
}

func (s *Server) listConfigs(ctx context.Context, q *request) error {
	f, err := q.filters("name", "names", "id", "label")
	if err != nil {
		return err
	}
	asked := &api.ListConfigsRequest_Filters{Names: f["names"], NamePrefixes: f["name"], IDPrefixes: f["id"], Labels: f.Labels("label")}
	return replyList(q, s.client.Configs(ctx, asked), convert.Config)
}

func (s *Server) createConfig(ctx context.Context, q *request) error {
	var in swarm.ConfigSpec
	if err := q.decode(&in); err != nil {
		return err
	}
	o := &api.Config{Spec: *convert.ConfigSpec(&in)}
	if err := s.create(ctx, o); err != nil {
		return err
	}
	return q.reply(http.StatusCreated, swarm.ConfigCreateResponse{ID: o.ID})
}

func (s *Server) updateConfig(ctx context.Context, q *request) error {
	var in swarm.ConfigSpec
	version, err := q.decodeUpdate("config", &in)
	if err != nil {
		return err
	}
	o, err := resolve[*api.Config](ctx, s, q.name)
	if err == nil {
		_, err = s.client.Control().UpdateConfig(ctx, &api.UpdateConfigRequest{ConfigID: o.ID, ConfigVersion: version, Spec: convert.ConfigSpec(&in)})
	}
	return q.done(http.StatusOK, err)
}

func (s *Server) removeConfig(ctx context.Context, q *request) error {
	o, err := resolve[*api.Config](ctx, s, q.name)
	if err == nil {
		_, err = s.client.Control().RemoveConfig(ctx, &api.RemoveConfigRequest{ConfigID: o.ID})
	}
	return q.done(http.StatusNoContent, err)
}
