package rules

import (
	"holdfast/api"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

func secrets() dataKind[*api.Secret] {
	return dataKind[*api.Secret]{
		table: store.Secrets, limit: kinds.SecretLimit, users: store.BySecretID,
		parts: func(o *api.Secret) dataParts { return secretParts(&o.Spec) },
		point: func(c *api.ContainerSpec, from, to, name string) {
			for _, r := range c.Secrets {
				if r.SecretID == from {
					r.SecretID, r.SecretName = to, name
				}
			}
		},
	}
}

func secretParts(s *api.SecretSpec) dataParts {
	return dataParts{&s.Annotations, &s.Data, s.Templating, s.Driver}
}

// CreateSecret creates a secret. The result contains the data: redact it before you return it to a client.
func CreateSecret(tx *store.Tx, spec *api.SecretSpec) (*api.Secret, error) {
	if spec == nil {
		return nil, errcode.Empty.At("spec").On(store.Secrets.Noun(), "")
	}
	return secrets().create(tx, &api.Secret{Spec: *spec})
}

// UpdateSecret replaces the labels of a secret, which must not have changed since version. The data in spec may be
// empty. The result contains the data: redact it before you return it to a client.
func UpdateSecret(tx *store.Tx, id string, version *api.Version, spec *api.SecretSpec) (*api.Secret, error) {
	if spec == nil {
		return nil, errcode.Empty.At("spec").On(store.Secrets.Noun(), id)
	}
	return secrets().update(tx, id, version, secretParts(spec))
}

// RemoveSecret removes a secret that no service uses. The result contains the data: redact it before you return it to a
// client.
func RemoveSecret(tx *store.Tx, id string) (*api.Secret, error) {
	if err := notUsedByVolumes(tx, id); err != nil {
		return nil, err
	}
	return secrets().remove(tx, id)
}
