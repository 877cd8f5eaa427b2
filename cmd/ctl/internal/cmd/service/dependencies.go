package service

import (
	"context"
	"maps"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/values"
	"holdfast/internal/model/kinds"
)

const dependsOnUsage = "start after the service `NAME[:CONDITION]` is running (the default), healthy or complete"

// addDependencies adds dependencies such as "db:healthy", or replaces those on the same services.
func addDependencies(s *api.ServiceSpec, list []string) error {
	for _, v := range list {
		name, condition, given := strings.Cut(v, ":")
		d := &api.Dependency{Service: name}
		if given {
			n, err := values.ParseChoice(condition, "running", "healthy", "complete")
			if err != nil {
				return err
			}
			d.Condition = api.Dependency_Condition(n)
		}
		s.DependsOn = append(without(s.DependsOn, []string{name}, (*api.Dependency).GetService), d)
	}
	return nil
}

func removeDependencies(s *api.ServiceSpec, list []string) error {
	s.DependsOn = without(s.DependsOn, list, (*api.Dependency).GetService)
	return nil
}

// noteMissing tells the user which services do not exist that a service depends on. That is allowed, but may be a mistake.
func noteMissing(ctx context.Context, env *command.Env, c *client.Client, s *api.ServiceSpec) error {
	missing := map[string]bool{}
	for _, d := range s.DependsOn {
		missing[strings.ToLower(d.Service)] = !d.Optional
	}
	if len(missing) == 0 || env.Quiet() {
		return nil
	}
	for o, err := range command.Find(ctx, c, kinds.Service(), &holdfast.ListRequest{Selector: holdfast.Selector{Names: slices.Collect(maps.Keys(missing))}}) {
		if err != nil {
			return err
		}
		delete(missing, strings.ToLower(kinds.Service().Name(o)))
	}
	for _, name := range slices.Sorted(maps.Keys(missing)) {
		if missing[name] {
			env.Notef("service %s does not exist yet; %s depends on it and will wait for it", name, s.Annotations.Name)
		}
	}
	return nil
}
