package stack

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/cli"
)

const (
	parallelComparisons = 4
	// driftTimeout keeps an election from holding up a list that has already been read.
	driftTimeout = 5 * time.Second
	// namedDrifts is the number of objects that a row names.
	namedDrifts = 2
)

// driftColumns returns a column that names the objects which differ from their stack's release. It returns none if nothing has drifted.
func driftColumns(ctx context.Context, env *command.Env, c *client.Client, stacks []*holdfast.Stack) []cli.Column[*holdfast.Stack] {
	ctx, cancel := context.WithTimeout(ctx, driftTimeout)
	defer cancel()
	drifts := make([]string, len(stacks))
	var group errgroup.Group
	group.SetLimit(parallelComparisons)
	for i, s := range stacks {
		if s.Release == nil || s.Release.Status == uninstalled {
			continue
		}
		group.Go(func() error {
			found, err := c.Stacks().Compare(ctx, &holdfast.CompareStackRequest{Name: s.Name, From: s.Release.Number})
			drifts[i] = describeDrift(found.GetObjects())
			return err
		})
	}
	if err := group.Wait(); err != nil && !errkind.Is(err, errkind.NotAllowed) { // read-only users may not compare
		env.Notef("could not check all stacks for drift: %v", err)
	}
	if strings.Join(drifts, "") == "" {
		return nil
	}
	return []cli.Column[*holdfast.Stack]{{Title: "DRIFT", Value: func(s *holdfast.Stack) string { return drifts[slices.Index(stacks, s)] }}}
}

func describeDrift(objects []*holdfast.ObjectDiff) string {
	var names []string
	for _, o := range objects[:min(len(objects), namedDrifts)] {
		names = append(names, command.KindOf(o.Kind).Noun+" "+o.Name)
	}
	if more := len(objects) - namedDrifts; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), more)
	}
	return strings.Join(names, ", ")
}
