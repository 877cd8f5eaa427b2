package stack

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/deploy/glance"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/holds"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/servicestate"
)

// namedServices is how many services in the same state a row names.
const namedServices = 3

type stackColumn = cli.Column[*holdfast.Stack]

// withStates adds the present states of the stacks to their columns. The list is of use even if the services cannot be read.
func withStates(ctx context.Context, env *command.Env, c *client.Client, columns []stackColumn) []stackColumn {
	services, err := servicesByStack(ctx, c)
	if err != nil {
		if !errkind.Is(err, errkind.NotAllowed) {
			env.Notef("could not read the states of the services: %v", err)
		}
		return columns
	}

	state := stackColumn{Title: "STATE", Holds: holds.Essential, Fit: cli.Fit{Whole: true}, Value: func(s *holdfast.Stack) string {
		return string(glance.StackState(services[s.Name]))
	}}
	after := func(title string) int {
		return 1 + slices.IndexFunc(columns, func(c stackColumn) bool { return c.Title == title })
	}
	if env.Printer().Width == 0 { // scripts rely on the positions of the columns that are always there
		return slices.Insert(columns, after("AGE"), state)
	}

	below := cli.Fit{Where: cli.OnlyFitted, Below: true}
	note := stackColumn{Title: "NOTE", Holds: holds.Sentence, Fit: below, Value: func(s *holdfast.Stack) string {
		return noteOn(s.Name, services[s.Name])
	}}
	return append(slices.Insert(columns, after("STATUS"), state), note)
}

func servicesByStack(ctx context.Context, c *client.Client) (map[string][]*glance.Service, error) {
	nodes, err := rollout.NodesByID(ctx, c)
	if err != nil {
		return nil, err
	}
	found, err := command.FindAs[*api.Service](ctx, c, kinds.Service(), holdfast.Selector{Labels: map[string]string{namespace: ""}})
	if err != nil {
		return nil, err
	}
	services, err := glance.OfServices(ctx, c, found, nodes)

	byStack := map[string][]*glance.Service{}
	for _, s := range services {
		stack := s.Service.Spec.Annotations.Labels[namespace]
		byStack[stack] = append(byStack[stack], s)
	}
	return byStack, err
}

// noteOn names the services of a stack that have a problem, or returns "".
func noteOn(stack string, services []*glance.Service) string {
	var states []servicestate.State
	names := map[servicestate.State][]string{}
	for _, s := range glance.MostUrgentFirst(services) {
		if !s.IsProblem() {
			break
		}
		if names[s.State] == nil {
			states = append(states, s.State)
		}
		names[s.State] = append(names[s.State], s.Name())
	}
	if len(states) == 0 {
		return ""
	}

	var parts []string
	for _, state := range states {
		parts = append(parts, fmt.Sprintf("%s: %s", display.Some(names[state], namedServices), state))
	}
	return strings.Join(parts, "; ") + ". See: ctl stack why " + display.ShellWord(stack)
}
