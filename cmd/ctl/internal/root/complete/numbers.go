package complete

import (
	"context"
	"fmt"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
)

// slots returns the slots of the service that was typed before a dot, such as web.2.
func (r request) slots() []string {
	name := r.typed[:strings.LastIndex(r.typed, ".")]
	return r.env.Complete(r.cmd, func(ctx context.Context, c *client.Client) (words []string, _ error) {
		s, err := command.Resolve(ctx, c, kinds.Service(), name)
		if err != nil {
			return nil, err
		}
		tasks, err := command.FindAs[*api.Task](ctx, c, kinds.Task(), holdfast.Selector{ServiceIDs: []string{s.GetID()}})
		for _, t := range tasks {
			if task.Current(t) && t.Slot != 0 {
				words = append(words, fmt.Sprintf("%s.%d", name, t.Slot))
			}
		}
		return words, err
	})
}

// targets returns the values of --to: the releases of a stack, or the versions to which a service can be rolled back.
func (r request) targets(name string) []string {
	return r.env.Complete(r.cmd, func(ctx context.Context, c *client.Client) (words []string, _ error) {
		switch noun := r.cmd.Parent().Name(); {
		case noun == "stack":
			history, err := c.Stacks().History(ctx, &holdfast.StackHistoryRequest{Name: name})
			for _, release := range history.GetReleases() {
				words = append(words, fmt.Sprint(release.Number))
			}
			return words, err
		case noun == "service" && r.cmd.Name() == "rollback":
			return versions(ctx, c, name)
		}
		return nil, nil
	})
}

func versions(ctx context.Context, c *client.Client, name string) ([]string, error) {
	s, err := command.Resolve(ctx, c, kinds.Service(), name)
	if err != nil {
		return nil, err
	}
	words := []string{"stable"}
	for v, err := range c.History(ctx, &holdfast.HistoryRequest{Kind: holdfast.Kind_KIND_SERVICE, ID: s.GetID()}) {
		if err != nil {
			return nil, err
		}
		if v.Number != 0 && v.Number < s.GetMeta().Generation {
			words = append(words, fmt.Sprint(v.Number))
		}
	}
	return words, nil
}
