package client

import (
	"context"
	"strconv"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/encoding/clusterformat"
	"holdfast/internal/rpc/wire"
)

// resourceFormat is the first cluster format whose managers all know resource_kind and start_name in requests.
const resourceFormat = 3

// CheckResourceFormat fails with errkind.Refused if the cluster may have managers that cannot look up resources by kind and name. Such
// managers ignore resource_kind and start_name in requests, and may answer with other resources.
func (c *Client) CheckResourceFormat(ctx context.Context) error {
	format, err := c.readFormat(ctx)
	if err != nil || format >= resourceFormat {
		return err
	}
	return clusterformat.Refusal("resources with JSON values", resourceFormat, format)
}

// Format returns the cluster's format as the client has last learned it, or 1 before the first reply. The cluster may have raised it since.
func (c *Client) Format() uint32 { return c.format.Load() }

func (c *Client) sawFormat(format uint32) {
	c.format.Store(format)
	c.unconfirmed.Store(new(clusterformat.NewerThan(format)))
}

// readFormat asks for the cluster's format, and remembers which fields it lacks.
func (c *Client) readFormat(ctx context.Context) (uint32, error) {
	for o, err := range c.List(ctx, holdfast.Kind_KIND_CLUSTER, holdfast.Selector{}) {
		if err != nil {
			return 0, err
		}
		format := max(1, o.GetCluster().GetFormat())
		c.sawFormat(format)
		return format, nil
	}
	return clusterformat.Newest, nil // a store without a cluster object has no earlier managers to wait for
}

// checkFormat refuses a request with a setting that the cluster's format does not have. A leader of an earlier release would accept the
// request, and ignore the setting. The format only rises, so the client asks for it only until it has seen one that is high enough.
func (c *Client) checkFormat(ctx context.Context, request any) error {
	if !usesAny(*c.unconfirmed.Load(), request) {
		return nil
	}
	ctx = withFreshness(ctx, wire.Freshness{Mode: wire.Linearizable}) // the caller's context may ask for reads of the past
	format, err := c.readFormat(ctx)
	if err != nil {
		return err
	}
	missing := clusterformat.NewerThan(format)
	for spec := range clusterformat.Find[api.ServiceSpec](request) {
		f, found := missing.FirstSetIn(spec)
		if !found {
			if f, found, err = c.firstNewLabel(ctx, missing, spec); err != nil {
				return err
			}
		}
		if found {
			return clusterformat.Refusal(f.What, f.Format, format).On("service", spec.Annotations.Name)
		}
	}
	if f, found := missing.FirstSetIn(request); found {
		return clusterformat.Refusal(f.What, f.Format, format)
	}
	return nil
}

// usesAny reports whether a request has one of the fields, or a service with a label that sets one.
func usesAny(fields clusterformat.Fields, request any) bool {
	if len(fields) == 0 {
		return false
	}
	for spec := range clusterformat.Find[api.ServiceSpec](request) {
		for _, f := range fields {
			if isSetByLabel(f, spec) {
				return true
			}
		}
	}
	_, found := fields.FirstSetIn(request)
	return found
}

func isSetByLabel(f clusterformat.Field, spec *api.ServiceSpec) bool {
	value := spec.Annotations.Labels[f.Label]
	if f.Label == "" || value == "" {
		return false
	}
	on, err := strconv.ParseBool(value) // 0 and false turn a setting off
	return on || err != nil
}

// firstNewLabel returns the first field that a spec sets with a label which its service does not have yet. Earlier releases have stored
// such labels without reading them. Those take effect when the format is raised, and must not block other changes until then.
func (c *Client) firstNewLabel(
	ctx context.Context, fields clusterformat.Fields, spec *api.ServiceSpec,
) (_ clusterformat.Field, found bool, _ error) {
	for _, f := range fields {
		if !isSetByLabel(f, spec) {
			continue
		}
		if stored, err := c.hasLabel(ctx, spec.Annotations.Name, f.Label, spec.Annotations.Labels[f.Label]); err != nil || !stored {
			return f, err == nil, err
		}
	}
	return clusterformat.Field{}, false, nil
}

// hasLabel reports whether the spec or the previous spec of a stored service has a label with a value.
func (c *Client) hasLabel(ctx context.Context, service, label, value string) (bool, error) {
	for o, err := range c.List(ctx, holdfast.Kind_KIND_SERVICE, holdfast.Selector{Names: []string{service}}) {
		if err != nil {
			return false, errkind.Naming(err, "service", service)
		}
		for spec := range clusterformat.Find[api.ServiceSpec](o) {
			if spec.Annotations.Labels[label] == value {
				return true, nil
			}
		}
	}
	return false, nil
}
