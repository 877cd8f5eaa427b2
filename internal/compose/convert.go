package compose

import (
	"cmp"
	"maps"
	"slices"

	"github.com/compose-spec/compose-go/v2/types"

	"holdfast/api/holdfast"
)

// converter converts the merged files to a request. It always goes through maps in the order of
// their keys, so the result, and the first error, are deterministic.
type converter struct {
	names
	project *types.Project
	model   map[string]any // the merged files, for values that the types of project do not represent exactly
	report  *report

	usedNetworks    map[string]bool // by key, the networks that services are attached to
	usedVolumes     map[string]bool // by key, the volumes that services mount
	usesHostNetwork bool            // a service has it as its network_mode
	isolated        []string        // the keys of the networks for the services with network_mode: none
}

func newConverter(stack string, project *types.Project, model map[string]any, rep *report) *converter {
	return &converter{
		names:        newNames(stack),
		project:      project,
		model:        model,
		report:       rep,
		usedNetworks: map[string]bool{},
		usedVolumes:  map[string]bool{},
	}
}

func (c *converter) request() (*holdfast.DeployRequest, error) {
	r := &holdfast.DeployRequest{Name: c.stack}
	// Convert the services first: that records which networks and volumes are used.
	for _, step := range []func(*holdfast.DeployRequest) error{c.services, c.networks, c.secrets, c.configs, c.volumes} {
		if err := step(r); err != nil {
			return nil, err
		}
	}
	c.misplacedLabels()
	for key := range c.project.Volumes {
		if !c.usedVolumes[key] {
			c.report.ignoredBecause("volumes."+key, "no service mounts it")
		}
	}
	return r, nil
}

func (c *converter) services(r *holdfast.DeployRequest) error {
	for _, key := range sortedKeys(c.project.Services) {
		spec, err := c.service(key, c.project.Services[key])
		if err != nil {
			return err
		}
		r.Services = append(r.Services, spec)
	}
	return nil
}

// raw returns the value at a path in the merged files.
func (c *converter) raw(path ...string) any {
	var node any = c.model
	for _, key := range path {
		mapping, ok := node.(map[string]any)
		if !ok {
			return nil
		}
		node = mapping[key]
	}
	return node
}

func sortedKeys[V any](m map[string]V) []string {
	return slices.Sorted(maps.Keys(m))
}

// sortBy sorts a list by full name. It was created in the order of keys.
func sortBy[S ~[]E, E any](s S, name func(*E) string) {
	slices.SortStableFunc(s, func(a, b E) int { return cmp.Compare(name(&a), name(&b)) })
}
