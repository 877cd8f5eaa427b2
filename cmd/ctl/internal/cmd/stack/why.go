package stack

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/cmd/service"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/deploy/glance"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
)

func newWhy(env *command.Env) *cobra.Command {
	return env.WithLocal(&cobra.Command{
		Use:     "why [flags] NAME",
		Short:   "Explain the state of a stack's release and of its services",
		Example: "  ctl stack why shop",
		Args:    usage.ExactArgs(1),
		RunE:    env.Run(func(ctx context.Context, c *client.Client, args []string) error { return runWhy(ctx, env, c, args[0]) }),
	})
}

// explanation is the output of "stack why" with -o json.
type explanation struct {
	Name     string                 `json:"name"`
	Releases []releaseOutcome       `json:"releases"` // the newest one, after the one whose failure it takes back
	Services []*service.Explanation `json:"services"`
}

type releaseOutcome struct {
	Number     uint64 `json:"number,string"`
	Status     string `json:"status"`
	RollbackOf uint64 `json:"rollbackOf,string,omitempty"`
	Failure    string `json:"failure,omitempty"`
}

func runWhy(ctx context.Context, env *command.Env, c *client.Client, name string) error {
	services, err := servicesOf(ctx, c, name)
	if err != nil {
		return err
	}
	slices.SortFunc(services, func(a, b kinds.Object) int { return cmp.Compare(a.Annotated().Name, b.Annotated().Name) })
	releases, err := releasesOf(ctx, c, name)
	if err != nil {
		return err
	}
	nodes, err := rollout.NodesByID(ctx, c)
	if err != nil {
		return err
	}

	// Text is printed service by service, so that people have the first ones while the logs of others are read.
	p, text := env.Printer(), env.Printer()
	if p.Format == cli.JSON {
		text.Out = io.Discard
	}

	all := explanation{Name: name, Releases: []releaseOutcome{}, Services: []*service.Explanation{}}
	for _, r := range decisiveReleases(releases) {
		all.Releases = append(all.Releases, releaseOutcome{r.Number, r.Status, r.RollbackOf, r.Failure})
		if err := text.Paragraph("", p.Prose(fmt.Sprintf("release %d: %s", r.Number, outcomeOf(r)))); err != nil {
			return err
		}
	}

	// Logs that do not arrive must not use up the time that the other services need.
	forClues, cancel := context.WithTimeout(ctx, cmp.Or(env.Timeout()/3, time.Minute))
	defer cancel()

	for _, o := range services {
		s, _ := o.(*api.Service)
		why, err := service.Explain(ctx, c, s, nodes)
		if err == nil {
			err = why.Print(text, "  ")
		}
		if err == nil {
			why.AddClues(forClues, c)
			err = glance.PrintLines(text, "  ", why.Clues)
		}
		if err != nil {
			return err
		}
		all.Services = append(all.Services, why)
	}

	if p.Format == cli.JSON {
		return p.JSON(all)
	}
	return nil
}

// releasesOf returns the releases of a stack, the oldest first. A stack need not have any.
func releasesOf(ctx context.Context, c *client.Client, name string) ([]*holdfast.Release, error) {
	history, err := c.Stacks().History(ctx, &holdfast.StackHistoryRequest{Name: name})
	if errkind.Is(err, errkind.NotFound) {
		return nil, nil
	}
	return history.GetReleases(), err
}

// decisiveReleases returns the newest release. If that is a rollback, the failure before it is what the user looks for.
func decisiveReleases(all []*holdfast.Release) []*holdfast.Release {
	if n := len(all); n > 1 && all[n-1].RollbackOf != 0 && hasFailed(all[n-2]) {
		return all[n-2:]
	}
	return all[max(0, len(all)-1):]
}

// outcomeOf returns the status of a release, with the reason for a failure.
func outcomeOf(r *holdfast.Release) string {
	text := releaseStatus(r)
	if r.RollbackOf != 0 {
		text += fmt.Sprintf(", as a rollback to release %d", r.RollbackOf)
	}
	if hasFailed(r) {
		text += ": " + r.Failure
	}
	return text
}
