package compose

import (
	"cmp"
	"fmt"

	"github.com/compose-spec/compose-go/v2/types"

	"holdfast/api"
)

// resources converts deploy.resources, except for limits.pids, which belongs to the container.
func (c *converter) resources(f *firstError, key string, s types.ServiceConfig, r types.Resources) *api.ResourceRequirements {
	limits := c.withOlderLimits(f, key, s, c.amounts(f, key, "limits", r.Limits))
	reservations := c.amounts(f, key, "reservations", r.Reservations)
	if limits == nil && reservations == nil {
		return nil
	}
	return &api.ResourceRequirements{Limits: limits, Reservations: reservations}
}

func (c *converter) amounts(f *firstError, key, which string, r *types.Resource) *api.Resources {
	if r == nil {
		return nil
	}
	path := fmt.Sprintf("services.%s.deploy.resources.%s", key, which)
	spec := &api.Resources{
		NanoCPUs:    f.nanoCPUs(path+".cpus", c.raw("services", key, "deploy", "resources", which, "cpus")),
		MemoryBytes: f.bytes(path+".memory", r.MemoryBytes),
	}
	if r.Pids < 0 {
		f.fail("%s.pids: %d is negative", path, r.Pids)
	}
	for _, generic := range r.GenericResources {
		if d := generic.DiscreteResourceSpec; d != nil {
			spec.Generic = append(spec.Generic, &api.GenericResource{
				Resource: &api.GenericResource_DiscreteResourceSpec{
					DiscreteResourceSpec: &api.DiscreteGenericResource{Kind: d.Kind, Value: d.Value},
				},
			})
		}
	}
	return spec
}

// withOlderLimits adds the keys cpus and mem_limit to the limits of deploy, which may be nil, and take precedence.
func (c *converter) withOlderLimits(f *firstError, key string, s types.ServiceConfig, limits *api.Resources) *api.Resources {
	path := "services." + key
	cpus := f.nanoCPUs(path+".cpus", c.raw("services", key, "cpus"))
	memory := f.bytes(path+".mem_limit", s.MemLimit)
	if cpus == 0 && memory == 0 {
		return limits
	}

	limits = cmp.Or(limits, &api.Resources{})
	limits.NanoCPUs = c.limit(path+".cpus", cpus, limits.NanoCPUs)
	limits.MemoryBytes = c.limit(path+".mem_limit", memory, limits.MemoryBytes)
	return limits
}

func (c *converter) pidsLimit(path string, s types.ServiceConfig) int64 {
	var inDeploy int64
	if d := s.Deploy; d != nil && d.Resources.Limits != nil {
		inDeploy = d.Resources.Limits.Pids
	}
	return c.limit(path+".pids_limit", max(s.PidsLimit, 0), inDeploy) // -1 is no limit
}

// limit chooses between a limit in the older form and that in deploy. 0 means that it is not set.
func (c *converter) limit(path string, older, inDeploy int64) int64 {
	if older != 0 && inDeploy != 0 && older != inDeploy {
		c.report.ignoredBecause(path, "deploy.resources.limits is used instead")
	}
	return cmp.Or(inDeploy, older)
}
