package command

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
)

const (
	// namesTimeout is how long a completion or a suggestion may take.
	namesTimeout = time.Second
	// maxNames is the number of names that are read for them.
	maxNames = 5000
)

// Names returns the names of the stacks or the objects of a kind that begin with prefix, for completion. It prints nothing, and returns
// none if it does not get them soon.
func (e *Env) Names(cmd *cobra.Command, noun, prefix string) (found []string) {
	return e.Complete(cmd, func(ctx context.Context, c *client.Client) ([]string, error) { return names(ctx, c, noun, prefix) })
}

// Complete returns the words that a function finds in the cluster, in the same way as Names.
func (e *Env) Complete(cmd *cobra.Command, find func(context.Context, *client.Client) ([]string, error)) (found []string) {
	silent := *e
	silent.Streams.Err = io.Discard
	err := silent.run(cmd, namesTimeout, func(ctx context.Context, c *client.Client, _ []string) (err error) {
		found, err = find(client.ReadLocal(ctx), c)
		return err
	}, nil, nil)
	if err != nil {
		return nil
	}
	return found
}

// names needs no leader: names that are a little out of date are better than none.
func names(ctx context.Context, c *client.Client, noun, prefix string) (found []string, err error) {
	ctx = client.ReadLocal(ctx)
	r := &holdfast.ListRequest{KeysOnly: true}
	switch noun {
	case "stack":
		stacks, err := c.Stacks().List(ctx, &holdfast.ListStacksRequest{})
		for _, s := range stacks.GetStacks() {
			found = append(found, s.Name)
		}
		return slices.DeleteFunc(found, func(name string) bool { return !strings.HasPrefix(name, prefix) }), err
	case "member":
		noun, r.Selector.Roles = "node", []api.NodeRole{api.NodeRole_MANAGER}
	}
	k, err := KindNamed(noun)
	if err != nil {
		return nil, err
	}
	if k.Number == holdfast.Kind_KIND_RESOURCE {
		return resourceNames(ctx, c, prefix)
	}
	if prefix != "" {
		r.Selector.NamePrefixes = []string{prefix}
	}
	for o, err := range Find(ctx, c, k, r) {
		if err != nil || len(found) == maxNames {
			return found, err
		}
		found = append(found, cmp.Or(k.Name(o), o.GetID()))
	}
	return found, nil
}

// resourceNames returns the names of resources in the form KIND/NAME.
func resourceNames(ctx context.Context, c *client.Client, prefix string) (found []string, _ error) {
	k, r := kinds.Resource(), &holdfast.ListRequest{KeysOnly: true}
	if kind, name, hasKind := strings.Cut(prefix, "/"); hasKind {
		r.Selector = holdfast.Selector{Where: kinds.OfResourceKind(kind, ""), NamePrefixes: []string{name}}
	}
	read := 0
	for o, err := range Find(ctx, c, k, r) {
		read++
		if err != nil || read > maxNames {
			return found, err
		}
		if name := FullName(k, o); strings.HasPrefix(name, prefix) {
			found = append(found, name)
		}
	}
	return found, nil
}

// suggest adds similar names as a hint to the errors that say that an object was not found.
func suggest(ctx context.Context, c *client.Client, err error) {
	ctx, cancel := context.WithTimeout(ctx, namesTimeout)
	defer cancel()
	all, ok := errors.AsType[cli.Errors](err)
	if !ok {
		all = cli.Errors{err}
	}
	for _, one := range all {
		e, ok := errors.AsType[*errkind.Error](one)
		if !ok || e.Kind != errkind.NotFound || e.Hint != "" || e.ID == "" {
			continue
		}
		noun, _, _ := strings.Cut(e.Object, " or ")
		if known, err := names(ctx, c, noun, ""); err == nil && !slices.Contains(known, e.ID) { // otherwise the error stands as it is
			e.Hint = display.DidYouMean(e.ID, known)
		}
	}
}
