package page

import (
	"context"
	"slices"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/deploy/stopping"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/orchestration/progress"
)

// planStop plans to stop or to start the service or the stack that a parameter names.
func planStop(ctx context.Context, q *request, noun stopping.Noun, verb, parameter string) (*plan, error) {
	name, err := q.required(parameter)
	if err != nil {
		return nil, err
	}
	selection, services, err := noun.Select(ctx, q.client, []string{name})
	if err != nil {
		return nil, err
	}
	if noun == stopping.Services {
		name = services[0].Spec.Annotations.Name
	}

	p := &plan{Back: address(string(noun), "name", name), args: []string{string(noun), verb, name}}
	call, outcome := q.client.Stops().Start, "to be started"
	p.Title, p.Note = "Start "+name, "Tasks start in the order of their dependencies. Completed jobs do not run again."
	if verb == "stop" {
		call, outcome = q.client.Stops().Stop, "to be stopped"
		p.Title, p.Note = "Stop "+name, "All tasks stop, and schedules pause. Nothing is removed."
		if p.Questions, p.Warnings, err = stopping.Questions(ctx, q.client, services, true); err != nil {
			return nil, err
		}
	}
	p.run = func(ctx context.Context) error {
		_, err := call(ctx, selection)
		return err
	}

	slices.SortFunc(services, func(a, b *api.Service) int {
		return display.CompareNames(a.Spec.Annotations.Name, b.Spec.Annotations.Name)
	})
	for _, s := range services {
		if progress.IsStopped(s) != (verb == "stop") {
			p.Diffs = append(p.Diffs, diff{Noun: "service", Name: s.Spec.Annotations.Name, Verb: outcome})
			p.Seen += s.ID + " "
		}
	}
	return p, nil
}

// warnIfStopped says that a change does not start a service.
func (p *plan) warnIfStopped(s *api.Service) {
	if progress.IsStopped(s) {
		p.promise(progress.StaysStopped(s.Spec.Annotations.Name))
	}
}
