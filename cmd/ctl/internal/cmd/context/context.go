// Package context holds the commands for clusters on other machines: ctl context.
package context

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/contexts"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/internal/ca"
	"holdfast/internal/cli"
	"holdfast/internal/cli/holds"
)

// New returns the command "context" with its subcommands.
func New(env *command.Env) *cobra.Command {
	return usage.Group("context", "Manage contexts, which are named connections to remote clusters",
		command.WithoutJSON(newCreate(env)), newLs(env), command.WithoutJSON(newRm(env)), command.WithoutJSON(newUse(env)))
}

func newCreate(env *command.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "create --addr HOST:PORT[,...] --cert FILE NAME",
		Short: "Create a context for a cluster and switch to it",
		Long: `Create a context for a cluster, and make it the current context. To renew its certificate, remove the context first.

The certificate is copied into the context, so you can delete the original file.`,
		Example: "  ctl context create --addr 10.0.0.1:2377,10.0.0.2:2377 --cert jane.pem prod",
		Args:    usage.ExactArgs(1),
		RunE: env.RunOffline(func(args []string) error {
			addrs, certificate, err := env.Remote()
			if err != nil {
				return err
			}
			created := contexts.Context{Name: args[0], Addrs: addrs, Certificate: string(certificate)}
			if err := env.CheckNotOverridden(created); err != nil {
				return err
			}

			folder := env.Contexts()
			if err := folder.Save(created); err != nil {
				return err
			}
			if err := folder.Use(args[0]); err != nil {
				return err
			}
			return env.PrintName(args[0], "Created context %s, which is now the current context.")
		}),
	}
}

func newUse(env *command.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "use [flags] NAME",
		Short: "Set the current context; \"" + contexts.Local + "\" is the cluster on this machine",
		Args:  usage.ExactArgs(1),
		RunE: env.RunOffline(func(args []string) error {
			if err := checkNotOverridden(env, args[0]); err != nil {
				return err
			}
			if err := env.Contexts().Use(args[0]); err != nil {
				return err
			}
			return env.PrintName(args[0], "The current context is now %s.")
		}),
	}
}

// checkNotOverridden fails unless commands would use a stored context as the current one.
func checkNotOverridden(env *command.Env, name string) error {
	c, err := env.Contexts().Find(name)
	if err != nil {
		return err
	}
	return env.CheckNotOverridden(c)
}

func newRm(env *command.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "rm [flags] NAME...",
		Aliases: []string{"remove"},
		Short:   "Remove contexts and their certificates",
		Args:    usage.MinArgs(1),
		RunE: env.RunOffline(func(args []string) error {
			for _, name := range args {
				if err := env.Contexts().Remove(name); err != nil {
					return err
				}
				if err := env.PrintName(name, "Removed context %s."); err != nil {
					return err
				}
			}
			return nil
		}),
	}
}

// entry is a context as it is shown, without its key.
type entry struct {
	Name    string    `json:"name"`
	Current bool      `json:"current"`
	Addrs   []string  `json:"addrs"`
	User    string    `json:"user,omitempty"`
	Expires time.Time `json:"expires,omitzero"`
}

func newLs(env *command.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "ls",
		Aliases: []string{"list"},
		Short:   "List the contexts",
		Args:    usage.NoArgs,
		RunE: env.RunOffline(func([]string) error {
			all, err := entries(env.Contexts())
			if err != nil {
				return err
			}
			for _, e := range all {
				if !e.Current {
					continue
				}
				if err := checkNotOverridden(env, e.Name); err != nil {
					env.Notef("warning: %v", err)
				}
			}

			return cli.PrintList(env.Printer(), cli.View[entry]{
				ID:   func(e entry) string { return e.Name },
				Name: func(e entry) string { return e.Name },
				Columns: []cli.Column[entry]{
					{Title: "NAME", Holds: holds.Name | holds.Essential, Value: func(e entry) string { return e.Name }},
					{Title: "CURRENT", Holds: holds.Essential, Value: func(e entry) string { return map[bool]string{true: "*"}[e.Current] }},
					{Title: "ADDRESSES", Value: func(e entry) string { return strings.Join(e.Addrs, ",") }},
					{Title: "USER", Value: func(e entry) string { return e.User }},
					{Title: "EXPIRES", Holds: holds.Time, Value: func(e entry) string { return expires(e, env.Printer()) }},
				},
			}, all)
		}),
	}
}

func expires(e entry, p cli.Printer) string {
	switch {
	case e.Expires.IsZero():
		return ""
	case p.Width > 0:
		return cli.ShortTime(e.Expires, p.Now)
	}
	return e.Expires.Local().Format(time.DateTime)
}

// entries returns what ls shows, this machine's cluster first.
func entries(folder contexts.Folder) ([]entry, error) {
	current, err := folder.Current()
	if err != nil {
		return nil, err
	}
	saved, err := folder.List()
	if err != nil {
		return nil, err
	}
	all := []entry{{Name: contexts.Local, Current: current == contexts.Local, Addrs: []string{"this machine"}}}
	for _, c := range saved {
		b, err := ca.ParseBundle([]byte(c.Certificate))
		if err != nil {
			return nil, fmt.Errorf("context %s: invalid certificate: %w", c.Name, err)
		}
		described, err := ca.Describe(b.Chain)
		if err != nil {
			return nil, fmt.Errorf("context %s: invalid certificate: %w", c.Name, err)
		}
		all = append(all, entry{
			Name: c.Name, Current: c.Name == current, Addrs: slices.Clone(c.Addrs), User: described.Owner.Name, Expires: described.Valid.Until,
		})
	}
	return all, nil
}
