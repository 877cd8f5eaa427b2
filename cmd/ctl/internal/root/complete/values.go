package complete

import (
	"context"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/model/kinds"
	"holdfast/internal/wire/diagnosis"
)

// maxRemoved is the number of removals that are read for restore, the newest first. The reply contains each whole object.
const maxRemoved = 100

// removed returns the names of the objects of a kind that were removed last.
func (r request) removed(noun string) []string {
	return r.env.Complete(r.cmd, func(ctx context.Context, c *client.Client) (words []string, _ error) {
		k, err := command.KindNamed(noun)
		if err != nil {
			return nil, err
		}

		_, name := kinds.SplitName(k.Number, r.typed)
		removals := &holdfast.Timeline{Action: holdfast.Action_ACTION_REMOVE, Text: name}
		page, err := c.Objects().History(ctx, &holdfast.HistoryRequest{Kind: k.Number, Timeline: removals, Limit: maxRemoved})
		for _, v := range page.GetVersions() {
			if o, err := command.Unwrap(k, v.Object); err == nil {
				words = append(words, command.FullName(k, o))
			}
		}
		return words, err
	})
}

// variables returns the names of a service's environment variables.
func (r request) variables(service string) []string {
	return r.env.Complete(r.cmd, func(ctx context.Context, c *client.Client) (words []string, _ error) {
		s, err := command.ResolveAs[*api.Service](ctx, c, kinds.Service(), service)
		if err != nil {
			return nil, err
		}
		for _, variable := range s.Spec.Task.GetContainer().GetEnv() {
			name, _, _ := strings.Cut(variable, "=")
			words = append(words, name)
		}
		return words, nil
	})
}

// kinds returns the kinds of resources, and the kinds of objects if the command takes those too.
func (r request) kinds() []string {
	switch {
	case r.cmd.Name() == "watch":
		return append(command.Nouns(), r.names("extension")...)
	case r.cmd.Name() == "ls" && strings.Contains(r.typed, "/"):
		return r.names("resource")
	case r.cmd.Name() == "ls", r.cmd.Parent().Name() == "schema":
		return r.names("extension")
	}
	return command.Nouns()
}

// finalizers returns the finalizers of a resource that users can release.
func (r request) finalizers(resource string) []string {
	return r.env.Complete(r.cmd, func(ctx context.Context, c *client.Client) ([]string, error) {
		found, err := command.ResolveAs[*api.Resource](ctx, c, kinds.Resource(), resource)
		return slices.DeleteFunc(found.GetFinalizers(), func(name string) bool { return name == kinds.ChildrenFinalizer }), err
	})
}

// certificates returns the names of the client certificates that are not revoked.
func (r request) certificates() []string {
	return r.env.Complete(r.cmd, func(ctx context.Context, c *client.Client) (words []string, _ error) {
		clusters, err := command.FindAs[*api.Cluster](ctx, c, kinds.Cluster(), holdfast.Selector{})
		for _, cluster := range clusters {
			for _, certificate := range cluster.ClientCertificates {
				if !certificate.Revoked {
					words = append(words, certificate.Name)
				}
			}
		}
		return words, err
	})
}

func logLevels() (words []string) {
	for _, level := range diagnosis.Levels() {
		words = append(words, strings.ToLower(level.String()))
	}
	return words
}
