package stack

import (
	"context"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/model/kinds"
)

// specs are the specs of a stack's services, by their names in lower case.
type specs map[string]*api.ServiceSpec

func specsOf(services []*api.Service) specs {
	stored := specs{}
	for _, s := range services {
		stored[strings.ToLower(s.Spec.Annotations.Name)] = &s.Spec
	}
	return stored
}

func storedServices(ctx context.Context, c *client.Client, stack string) ([]*api.Service, error) {
	return command.FindAs[*api.Service](ctx, c, kinds.Service(), holdfast.Selector{Labels: map[string]string{namespace: stack}})
}

// named returns the stored spec that has the name of another one, or nil.
func (stored specs) named(spec *api.ServiceSpec) *api.ServiceSpec {
	return stored[strings.ToLower(spec.Annotations.Name)]
}
