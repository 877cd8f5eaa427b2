package values

import (
	"fmt"
	"strings"

	"holdfast/api"
)

// defaultMode is the default mode of the file that holds a secret or a config.
const defaultMode = 0o444

// Reference is a secret or a config, by name, and the file that holds it in the container.
type Reference struct {
	Source string
	File   api.FileTarget
	Env    []string // for a secret: the names of the variables that get its value
}

// ParseReference parses NAME, or source=NAME,target=FILE,uid=U,gid=G,mode=0444. The default target is the source.
func ParseReference(s string) (Reference, error) { return parseReference(s, false) }

// ParseSecretReference is ParseReference for a secret, which may also have env=VARIABLE.
func ParseSecretReference(s string) (Reference, error) { return parseReference(s, true) }

func parseReference(s string, isSecret bool) (Reference, error) {
	keys := "source, target, uid, gid, mode"
	if isSecret {
		keys += ", env"
	}

	r := Reference{File: api.FileTarget{UID: "0", GID: "0", Mode: defaultMode}}
	if !isLong(s) {
		if s == "" {
			return r, fmt.Errorf("%q has no source", s)
		}
		r.Source, r.File.Name = s, s
		return r, nil
	}
	pairs, err := fields(s)
	if err != nil {
		return r, err
	}
	for _, f := range pairs {
		switch f.Key {
		case "source", "src":
			r.Source = f.Value
		case "target":
			r.File.Name = f.Value
		case "uid":
			r.File.UID = f.Value
		case "gid":
			r.File.GID = f.Value
		case "mode":
			if r.File.Mode, err = parseOctal(f); err != nil {
				return r, fmt.Errorf("%q: %w", s, err)
			}
		case "env":
			if !isSecret {
				return r, fmt.Errorf("%q: only a secret can be a variable", s)
			}
			if f.Value == "" || strings.ContainsAny(f.Value, "= \t") {
				return r, fmt.Errorf("%q: env must be the name of a variable", s)
			}
			r.Env = append(r.Env, f.Value)
		default:
			return r, fmt.Errorf("%q: %q is not one of %s", s, f.Key, keys)
		}
	}
	if r.Source == "" {
		return r, fmt.Errorf("%q has no source", s)
	}
	if r.File.Name == "" {
		r.File.Name = r.Source
	}
	return r, nil
}

// ParseNetwork parses NAME, or name=NAME,alias=A,alias=B,driver-opt=K=V. The target is the name as it was given, not
// yet an ID.
func ParseNetwork(s string) (*api.NetworkAttachmentConfig, error) {
	if !isLong(s) {
		if s == "" {
			return nil, fmt.Errorf("%q has no name", s)
		}
		return &api.NetworkAttachmentConfig{Target: s}, nil
	}
	pairs, err := fields(s)
	if err != nil {
		return nil, err
	}
	n := &api.NetworkAttachmentConfig{}
	for _, f := range pairs {
		switch f.Key {
		case "name":
			n.Target = f.Value
		case "alias":
			n.Aliases = append(n.Aliases, f.Value)
		case "driver-opt":
			p, err := ParsePair(f.Value)
			if err != nil {
				return nil, fmt.Errorf("%q: %w", s, err)
			}
			if n.DriverAttachmentOpts == nil {
				n.DriverAttachmentOpts = make(map[string]string)
			}
			n.DriverAttachmentOpts[p.Key] = p.Value
		default:
			return nil, fmt.Errorf("%q: %q is not one of name, alias, driver-opt", s, f.Key)
		}
	}
	if n.Target == "" {
		return nil, fmt.Errorf("%q has no name", s)
	}
	return n, nil
}
