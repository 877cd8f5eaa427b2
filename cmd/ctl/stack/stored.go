package stack

import (
	"context"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/kinds"
)

// specs are the specs of a stack's services, by their names in lower case.
type specs map[string]*api.ServiceSpec

func storedSpecs(ctx context.Context, c *client.Client, stack string) (specs, error) {
	stored := specs{}
	list := &holdfast.ListRequest{Selector: holdfast.Selector{Labels: map[string]string{namespace: stack}}}
	for o, err := range command.Find(ctx, c, kinds.Service(), list) {
		if err != nil {
			return nil, err
		}
		if s, ok := o.(*api.Service); ok {
			stored[strings.ToLower(s.Spec.Annotations.Name)] = &s.Spec
		}
	}
	return stored, nil
}

// named returns the stored spec that has the name of another one, or nil.
func (stored specs) named(spec *api.ServiceSpec) *api.ServiceSpec {
	return stored[strings.ToLower(spec.Annotations.Name)]
}
