package differential

import (
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/test/differential/world"
)

// scenario is a parsed script.
type scenario struct {
	title, text string
	steps       []world.Step
	periods     []period
	differs     []string
}

// period is the part of a script that a step "observe" ends.
type period struct {
	steps  []world.Step
	specs  map[string]*api.ServiceSpec // what the script has last sent, by service
	images map[string]world.Image      // as the script has last defined them
	expect map[string]world.Observation
}

type parser struct {
	scenario
	begin           int // the first step of the current period
	specs, previous map[string]*api.ServiceSpec
	images          map[string]world.Image
}

// parse reads one script.
func parse(text string) (*scenario, error) {
	p := parser{specs: map[string]*api.ServiceSpec{}, previous: map[string]*api.ServiceSpec{}}
	p.text, p.images = text, map[string]world.Image{}
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		if words := strings.Fields(line); len(words) > 0 {
			if err := p.line(words[0], words[1:]); err != nil {
				return nil, fmt.Errorf("scenario %q: %q: %w", p.title, strings.TrimSpace(line), err)
			}
		}
	}
	if len(p.periods) == 0 || p.begin != len(p.steps) {
		return nil, fmt.Errorf("scenario %q: the last step must be observe", p.title)
	}
	if p.steps[0].Verb != "node" {
		p.steps = append([]world.Step{
			{Verb: "node", Name: "n1", Number: defaultCPUs},
			{Verb: "node", Name: "n2", Number: defaultCPUs},
			{Verb: "node", Name: "n3", Number: defaultCPUs},
			{Verb: "wait", Number: 1},
		}, p.steps...)
	}
	return &p.scenario, nil
}

const defaultCPUs = 4

func (p *parser) line(verb string, args []string) error {
	switch {
	case verb == "elect":
		p.steps = append(p.steps, world.Step{Verb: verb})
	case len(args) == 0:
		return errors.New("an argument is missing")
	case verb == "scenario":
		p.title = strings.Join(args, " ")
	case verb == "differs":
		p.differs = append(p.differs, args...)
	case verb == "expect":
		return p.expect(args[0], args[1:])
	default:
		s := world.Step{Verb: verb, Name: args[0]}
		if err := p.arguments(&s, args[1:]); err != nil {
			return err
		}
		if p.steps = append(p.steps, s); verb == "observe" {
			p.periods = append(p.periods, period{p.steps[p.begin:], maps.Clone(p.specs), maps.Clone(p.images), map[string]world.Observation{}})
			p.begin = len(p.steps)
		}
	}
	return nil
}

func (p *parser) expect(service string, args []string) error {
	if len(p.periods) == 0 || p.begin != len(p.steps) {
		return errors.New("it must follow observe")
	}
	all := p.periods[len(p.periods)-1].expect
	if all[service] == nil {
		all[service] = world.Observation{}
	}
	return options(args, func(key, value string) error {
		all[service][world.Aspect(key)] = value
		return nil
	})
}

// arguments fills in a step from the words after its name.
func (p *parser) arguments(s *world.Step, args []string) (err error) {
	switch s.Verb {
	case "wait", "observe":
		s.Number, err = seconds(s.Name)
	case "history":
		s.Number, err = strconv.Atoi(s.Name)
	case "exit":
		_, err = fmt.Sscanln(strings.Join(args, " "), &s.Number, &s.Code)
		return err
	case "pick":
		s.Alias = s.Name
		_, err = fmt.Sscanln(strings.Join(args, " "), &s.Name)
		return err
	case "node", "label":
		s.Number, s.Labels = defaultCPUs, map[string]string{}
		return options(args, func(key, value string) error { return nodeOption(s, key, value) })
	case "image":
		err = options(args, func(key, value string) error { return imageOption(&s.Image, key, value) })
		p.images[s.Name] = s.Image
		return err
	case "create", "update", "rollback":
		return p.deploy(s, args)
	case "remove", "cut", "heal", "stop", "kill", "start", "drain", "pause", "activate", "remove-node":
	default:
		return errors.New("unknown verb")
	}
	if len(args) > 0 {
		return errors.New("too many arguments")
	}
	return err
}

func (p *parser) deploy(s *world.Step, args []string) (err error) {
	spec := map[string]*api.ServiceSpec{"create": defaultSpec(s.Name), "update": p.specs[s.Name], "rollback": p.previous[s.Name]}[s.Verb]
	if spec == nil {
		return errors.New("there is no such spec")
	}
	spec = spec.Copy()
	if err := options(args, func(key, value string) error { return serviceOption(spec, key, value) }); err != nil {
		return err
	}
	p.previous[s.Name], p.specs[s.Name] = p.specs[s.Name], spec
	s.Spec, err = spec.Marshal()
	return err
}

var errOption = errors.New("unknown option or value")

func options(args []string, set func(key, value string) error) error {
	for _, arg := range args {
		key, value, _ := strings.Cut(arg, "=")
		if err := set(key, value); err != nil {
			return fmt.Errorf("%s: %w", arg, err)
		}
	}
	return nil
}

func nodeOption(s *world.Step, key, value string) (err error) {
	if key == "cpus" {
		s.Number, err = strconv.Atoi(value)
	} else {
		s.Labels[key] = value
	}
	return err
}

func imageOption(i *world.Image, key, value string) (err error) {
	times := map[string]*int{"pull": &i.Pull, "health": &i.Health, "run": &i.Run, "stop": &i.Stop, "boot": &i.Boot, "hangs": &i.Hangs}
	traits := map[string]*bool{
		"missing": &i.Missing, "never-serves": &i.NeverServes, "graceful": &i.Graceful, "locks": &i.Locks, "fails-once": &i.FailsOnce,
	}
	switch {
	case times[key] != nil:
		*times[key], err = seconds(value)
	case traits[key] != nil:
		*traits[key] = true
	case key == "exit":
		i.Exit, err = strconv.Atoi(value)
	default:
		err = errOption
	}
	return err
}

func seconds(text string) (int, error) {
	d, err := time.ParseDuration(text)
	if err != nil || d < 0 || d%time.Second != 0 {
		return 0, fmt.Errorf("%q is not a duration of whole seconds", text)
	}
	return int(d / time.Second), nil
}

// A mistyped script must not pass by testing nothing.
func TestBadScripts(t *testing.T) {
	for script, want := range map[string]string{
		"create web":                   "must be observe",
		"observe 1s\ncut n1":           "must be observe",
		"craete web":                   "unknown verb",
		"create web replica=2":         "unknown option",
		"create web update-order=both": "unknown option",
		"update web":                   "no such spec",
		"cut n1 n2":                    "too many",
		"wait 1.5s":                    "whole seconds",
		"expect web copies=1":          "must follow observe",
	} {
		if _, err := parse(script); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", script, err, want)
		}
	}
}
