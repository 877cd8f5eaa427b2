package oneoff

import (
	"cmp"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/model/id"
	"holdfast/internal/model/orchestration/servicelabel"
	"holdfast/internal/wire/supervised"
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

	t.LogDriver = exactLog()

	if o.ShareVolumes {
		job.Annotations.Labels[servicelabel.OneOffShares] = "true"
	}

	c := t.GetContainer()
	adaptContainer(c, o)

	// The user's variables are added last, because they are no templates.
	for _, variable := range o.Env {
		c.Env = withoutVariable(c.Env, variable)
	}
	err := newTemplateValues(s.ID, declared.Annotations, at).expandAll(c)
	for _, variable := range o.Env {
		c.Env = append(withoutVariable(c.Env, variable), asText(variable))
	}
	return job, err
}

// exactLog returns a log driver that keeps every byte. The driver "json-file" would replace whatever is not UTF-8, and the characters
// that it cuts in half. An engine fills in its own defaults, which may rotate the log or drop lines. No size means unlimited.
func exactLog() *api.Driver {
	options := map[string]string{"max-size": "1000g", "max-file": "1", "compress": "false", "mode": "blocking"}
	return &api.Driver{Name: "local", Options: options}
}

// bufferOption is the log option that an engine cannot combine with exactLog, and that a container cannot unset.
const bufferOption = "max-buffer-size"

// bufferedLog is exactLog for an engine that has bufferOption among its defaults. Its buffer never overflows. It is only the second
// choice, because the engine's memory grows for as long as the command prints faster than the disk writes.
func bufferedLog() *api.Driver {
	driver := exactLog()
	driver.Options["mode"], driver.Options[bufferOption] = "non-blocking", "1000g"
	return driver
}

// withoutVariable removes the variables that have the same name as the given one.
func withoutVariable(env []string, variable string) []string {
	name, _, _ := strings.Cut(variable, "=")
	return slices.DeleteFunc(env, func(other string) bool { return other == name || strings.HasPrefix(other, name+"=") })
}

// asText returns a variable whose value the engine leaves as it is.
func asText(variable string) string {
	if name, value, ok := strings.Cut(variable, "="); ok {
		return name + "=" + escape(value)
	}
	return variable
}

func adaptContainer(c *api.ContainerSpec, o Options) {
	c.User, c.Dir = cmp.Or(o.User, c.User), cmp.Or(o.Dir, c.Dir)
	c.Args = o.Command
	if o.SkipEntrypoint {
		c.Command, c.Args = o.Command[:1], o.Command[1:]
	}

	// Proxies find containers by their labels, and Docker's DNS resolves hostnames. Both would send requests to the command.
	c.Labels = map[string]string{supervised.Label: supervised.Logged}
	if o.isAttached() {
		c.Labels[supervised.Label] = supervised.Attached
	}
	c.Hostname = ""

	// Without this, the check of the image would apply, and would kill a command that is no server.
	c.Healthcheck = &api.HealthConfig{Test: []string{"NONE"}}

	// Only an exec has an input or a terminal. Without them, a prompt must fail instead of waiting forever.
	c.Tty, c.OpenStdin = false, false
}
