package dockerapi

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"strings"

	"github.com/moby/moby/api/types/registry"

	"holdfast/api"
	"holdfast/internal/model/convert"
)

// serviceSpec converts a spec, and adds the request's credentials for the registry. stored is nil for a new service.
func (q *request) serviceSpec(ctx context.Context, in *convert.DockerServiceSpec, stored *api.ServiceSpec) (*api.ServiceSpec, error) {
	if !q.versioned && len(in.TaskTemplate.Networks) == 0 { // the client may have been written for any version
		in.TaskTemplate.Networks = in.Networks
	}
	for i := range in.TaskTemplate.Networks {
		in.TaskTemplate.Networks[i].Target = q.networkTarget(ctx, in.TaskTemplate.Networks[i].Target)
	}
	for i := range in.Networks {
		in.Networks[i].Target = q.networkTarget(ctx, in.Networks[i].Target)
	}
	spec, err := convert.ServiceSpec(in, stored, q.version)
	if err != nil {
		return nil, err
	}
	auth, empty := credentials(q.Header.Get(registry.AuthHeader))
	if c := spec.Task.GetContainer(); auth != "" && c != nil && (!empty || stored != nil) {
		c.PullOptions = &api.ContainerSpec_PullOptions{RegistryAuth: auth}
	}
	return spec, nil
}

// networkTarget replaces the ID that the engine has for its network host or bridge with the name, which the cluster knows.
func (q *request) networkTarget(ctx context.Context, target string) string {
	const shortID = 12
	if len(target) < shortID || strings.Trim(target, "0123456789abcdef") != "" {
		return target
	}
	var n struct{ Name string }
	if _, err := q.ask(ctx, "/networks/"+target, &n); err == nil && (n.Name == "host" || n.Name == "bridge") {
		return n.Name
	}
	return target
}

// credentials returns those in a header, in the one encoding that engines read, or "" if it has something else. Clients use every kind of
// base64, and dockerode sends the whole spec if it has no credentials. Empty ones are sent to replace those of a service.
func credentials(header string) (auth string, empty bool) {
	var c struct {
		registry.AuthConfig
		Email string
	}
	data, err := base64.RawURLEncoding.DecodeString(strings.NewReplacer("+", "-", "/", "_", "=", "").Replace(header))
	if err != nil || json.Unmarshal(data, &c) != nil {
		return "", false
	}
	strict := json.NewDecoder(bytes.NewReader(data))
	strict.DisallowUnknownFields()
	empty = c.Password+c.Auth+c.IdentityToken+c.RegistryToken == ""
	if empty && strict.Decode(&c) != nil {
		return "", false
	}
	return base64.URLEncoding.EncodeToString(data), empty
}
