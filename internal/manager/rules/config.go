package rules

import (
	"holdfast/api"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

func configs() dataKind[*api.Config] {
	return dataKind[*api.Config]{
		table: store.Configs, limit: kinds.ConfigLimit, users: store.ByConfigID,
		parts: func(o *api.Config) dataParts { return configParts(&o.Spec) },
		point: func(c *api.ContainerSpec, from, to, name string) {
			for _, r := range c.Configs {
				if r.ConfigID == from {
					r.ConfigID, r.ConfigName = to, name
				}
			}
			source, ok := c.Privileges.GetCredentialSpec().GetSource().(*api.Privileges_CredentialSpec_Config)
			if ok && source.Config == from {
				source.Config = to
			}
		},
	}
}

func configParts(s *api.ConfigSpec) dataParts {
	return dataParts{&s.Annotations, &s.Data, s.Templating, nil}
}

// CreateConfig creates a config.
func CreateConfig(tx *store.Tx, spec *api.ConfigSpec) (*api.Config, error) {
	if spec == nil {
		return nil, errcode.Empty.At("spec").On(store.Configs.Noun(), "")
	}
	return configs().create(tx, &api.Config{Spec: *spec})
}

// UpdateConfig replaces the labels of a config, which must not have changed since version. The data in spec may be
// empty.
func UpdateConfig(tx *store.Tx, id string, version *api.Version, spec *api.ConfigSpec) (*api.Config, error) {
	if spec == nil {
		return nil, errcode.Empty.At("spec").On(store.Configs.Noun(), id)
	}
	return configs().update(tx, id, version, configParts(spec))
}

// RemoveConfig removes a config that no service uses.
func RemoveConfig(tx *store.Tx, id string) (*api.Config, error) { return configs().remove(tx, id) }
