package docker

import (
	"encoding/json"

	"github.com/moby/moby/api/types/swarm"

	"holdfast/api"
	"holdfast/internal/cli"
	"holdfast/internal/model/convert"
	"holdfast/internal/model/kinds"
)

// Shape returns an object as Docker's API has it, or nil for a kind that it lacks. Only nodes need the cluster.
func Shape(o kinds.Object, cluster *api.Cluster) any {
	switch o := o.(type) {
	case *api.Service:
		return convert.ServiceWithDefaults(o, convert.Newest)
	case *api.Task:
		return convert.Task(o)
	case *api.Node:
		return convert.Node(o, cluster)
	case *api.Network:
		return convert.Network(o)
	case *api.Secret:
		return convert.Secret(o)
	case *api.Config:
		return convert.Config(o)
	}
	return nil
}

// Inspect prints what Shape has returned. format is a template, "json" or "pretty".
func Inspect(p cli.Printer, format string, shapes []any) error {
	switch format {
	case "json":
		return p.Line(shapes)
	case "pretty":
		return pretty(p, shapes)
	}
	t, err := cli.ParseTemplate(format)
	if err != nil {
		return err
	}
	for _, shape := range shapes {
		text, err := expand(t, shape)
		if err != nil {
			return err
		}
		if err := p.Text(text + "\n"); err != nil {
			return err
		}
	}
	return nil
}

// expand takes the names of Go's fields, or else those in JSON: scripts write both .ID and .Id.
func expand(t *cli.Template, shape any) (string, error) {
	if text, err := t.Strict(false).Expand(shape); err == nil {
		return text, nil
	}
	data, err := json.Marshal(shape)
	if err != nil {
		return "", err
	}
	return t.Strict(true).ExpandJSON(data)
}

// pretty prints YAML, without the previous spec of a service, and with the data of a config as text.
func pretty(p cli.Printer, shapes []any) error {
	p.YAML = true
	for _, shape := range shapes {
		switch s := shape.(type) {
		case convert.DockerService:
			s.PreviousSpec = nil
			shape = s
		case swarm.Config:
			text := string(s.Spec.Data)
			s.Spec.Data = nil
			shape = struct {
				swarm.Config
				Data string
			}{s, text}
		}
		if err := p.Line(shape); err != nil {
			return err
		}
	}
	return nil
}
