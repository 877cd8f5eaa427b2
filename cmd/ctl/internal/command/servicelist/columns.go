// Package servicelist defines the columns of a list of services, in all its forms: in full, at a glance, and for docker's --format.
//
//	facts := servicelist.Facts{Statuses: statuses, Confirmed: true}
//	err := facts.Placeholders().PrintObjects(printer, "{{.Name}} {{.Replicas}}", services)
package servicelist

import (
	"strings"
	"time"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/command/docker"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/holds"
	"holdfast/internal/model/kinds"
)

// Facts has what a list shows besides the services themselves. The maps have the IDs of the services as their keys.
type Facts struct {
	Statuses map[string]*docker.Status
	// Confirmed says that the engines still report the tasks that Statuses counts.
	Confirmed bool
	// Glances and Now are for AtAGlance.
	Glances map[string]Glance
	Now     time.Time
}

// Glance says how a service is doing.
type Glance interface {
	Ready() string
	Stage(now time.Time) string
	Headline() string
}

type value = func(*api.Service) string

// column is in each form of the list for which it has a value.
type column struct {
	title string
	holds holds.Content

	full       value // in a pipe, with -o wide and with --no-trunc
	needsTasks bool  // full needs the statuses

	glance value // on a terminal
	fit    cli.Fit

	docker      value // for --format
	placeholder string
}

func (f Facts) columns() []column {
	name := func(s *api.Service) string { return s.Spec.Annotations.Name }
	mode := func(s *api.Service) string { return kinds.ServiceMode(&s.Spec) }
	image := func(s *api.Service) string { return s.Spec.Task.GetContainer().GetImage() }
	whole := cli.Fit{Whole: true}

	return []column{
		{
			title: "ID", holds: holds.ID, full: (*api.Service).GetID,
			placeholder: "ID", docker: func(s *api.Service) string { return docker.ShortID(s.ID, false) },
		},
		{title: "NAME", holds: holds.Name | holds.Essential, full: name, glance: name, placeholder: "Name", docker: name},
		{
			title: "MODE", full: mode,
			placeholder: "Mode", docker: func(s *api.Service) string { return strings.ReplaceAll(mode(s), "-", " ") },
		},
		{
			title: "REPLICAS", holds: holds.Essential, full: f.replicas, needsTasks: true,
			placeholder: "Replicas", docker: func(s *api.Service) string { return docker.Replicas(&s.Spec, f.Statuses[s.ID]) },
		},
		{title: "READY", holds: holds.Essential, glance: func(s *api.Service) string { return f.Glances[s.ID].Ready() }, fit: whole},
		{title: "STATE", holds: holds.Essential, glance: func(s *api.Service) string { return f.Glances[s.ID].Stage(f.Now) }, fit: whole},
		{
			title: "IMAGE", holds: holds.Image, full: image,
			glance:      func(s *api.Service) string { return display.ShortImage(image(s)) },
			placeholder: "Image", docker: func(s *api.Service) string { return docker.Image(&s.Spec.Task, false) },
		},
		{
			title: "PORTS", full: Ports, glance: firstPorts, fit: whole,
			placeholder: "Ports", docker: func(s *api.Service) string { return docker.IngressPorts(s.Endpoint.GetPorts()) },
		},
		{
			title: "NOTE", holds: holds.Sentence, full: f.note, needsTasks: true,
			glance: func(s *api.Service) string { return f.Glances[s.ID].Headline() }, fit: cli.Fit{Below: true},
		},
	}
}
