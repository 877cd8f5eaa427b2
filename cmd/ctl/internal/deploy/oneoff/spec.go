package oneoff

import (
	"holdfast/api"
	"holdfast/internal/model/id"
	"holdfast/internal/orchestration/servicelabel"
)

// maxName is the length limit of a service's name, which is a DNS label.
const maxName = 63

// jobSpec returns the spec of a job that runs a command once. It takes only the task's spec from the service, so the job has no ports,
// schedule or dependencies, and belongs to no stack.
func jobSpec(s *api.Service, at place, o Options) (*api.ServiceSpec, error) {
	declared := s.Spec.Copy()
	name := declared.Annotations.Name
	suffix := id.NewName("-run")
	job := &api.ServiceSpec{
		Annotations: api.Annotations{
			Name:   name[:min(len(name), maxName-len(suffix))] + suffix,
			Labels: map[string]string{servicelabel.OneOff: name},
		},
		Mode:     &api.ServiceSpec_ReplicatedJob{ReplicatedJob: &api.ReplicatedJob{MaxConcurrent: 1, TotalCompletions: 1}},
		Endpoint: &api.EndpointSpec{Mode: api.EndpointSpec_DNSRR}, // it needs no virtual IP
		Task:     declared.Task,
	}

	// With this condition, the task of a job is neither retried nor moved, even if its node is drained or lost.
	t := &job.Task
	t.Restart = &api.RestartPolicy{Condition: api.RestartPolicy_NONE}

	t.Placement = &api.Placement{Constraints: t.Placement.GetConstraints(), Platforms: t.Placement.GetPlatforms()}
	if at.nodeID != "" {
		t.Placement.Constraints = append(t.Placement.Constraints, "node.id=="+at.nodeID)
	}
	if t.Resources != nil {
		t.Resources.Reservations = nil
	}

	if len(t.Networks) == 0 {
		t.Networks = declared.Networks
	}
	for _, n := range t.Networks {
		n.Aliases, n.Addresses = nil, nil
	}

	// The output reaches ctl through the log, which must drop nothing. The engine's own defaults may rotate it, and it knows no size that
	// means unlimited.
	t.LogDriver = &api.Driver{Name: "json-file", Options: map[string]string{"max-size": "1000g"}}

	if o.ShareVolumes {
		job.Annotations.Labels[servicelabel.OneOffShares] = "true"
	}
	adaptContainer(t.GetContainer(), o)
	return job, newTemplateValues(s.ID, declared.Annotations, at).expandAll(t.GetContainer())
}

func adaptContainer(c *api.ContainerSpec, o Options) {
	c.Args = o.Command
	if o.SkipEntrypoint {
		c.Command, c.Args = o.Command[:1], o.Command[1:]
	}

	// Proxies find containers by their labels, and Docker's DNS resolves hostnames. Both would send requests to the command.
	c.Labels = nil
	c.Hostname = ""

	// Without this, the check of the image would apply, and would kill a command that is no server.
	c.Healthcheck = &api.HealthConfig{Test: []string{"NONE"}}

	// Nobody can type, so a prompt must fail instead of waiting forever.
	c.Tty, c.OpenStdin = false, false
}
