package cluster

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/holds"
)

func newClientCertLs(env *command.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "ls [flags]",
		Aliases: []string{"list"},
		Short:   "List unexpired client certificates",
		Args:    usage.NoArgs,
		RunE: env.Run(func(ctx context.Context, c *client.Client, _ []string) error {
			found, err := find(ctx, c)
			if err != nil {
				return err
			}
			return printCertificates(env, found.ClientCertificates)
		}),
	}
}

func newClientCertRevoke(env *command.Env) *cobra.Command {
	var unlisted bool
	cmd := &cobra.Command{
		Use:   "revoke [flags] NAME|SERIAL…",
		Short: "Revoke client certificates and close their connections",
		Long: `Revoke one certificate by its serial number, or all existing certificates with the given name. Certificates that
were created using a revoked certificate are also revoked. Managers immediately reject revoked certificates and
close their connections.

A user with admin access may have saved a backup, which contains the CA key. To invalidate that key too, run
"ctl cluster ca --rotate".`,
		Example: "  ctl cluster client-cert revoke jane",
		Args:    usage.MinArgs(1),
	}
	cmd.Flags().BoolVar(&unlisted, "unlisted", false,
		"accept a NAME that is not listed because the cluster has no record of its certificate")
	cmd.RunE = env.Run(func(ctx context.Context, c *client.Client, args []string) error {
		var revoked []*api.ClientCertificate
		err := verbs.Each(args, func(arg string) error {
			r, err := c.Access().RevokeCertificate(ctx, &holdfast.RevokeCertificateRequest{NameOrSerial: arg, Unlisted: unlisted})
			revoked = append(revoked, r.GetRevoked()...)
			if err == nil {
				env.Donef("Revoked the certificates that have been issued as %s so far.", arg)
			}
			return err
		})
		if len(revoked) == 0 {
			return err
		}
		return cmp.Or(err, printCertificates(env, revoked))
	})
	return cmd
}

// certificateJSON is a person's certificate, as -o json prints it.
type certificateJSON struct {
	Serial   string     `json:"serial"` // empty: all of this name that are not listed
	Name     string     `json:"name"`
	Role     string     `json:"role"`
	Expires  time.Time  `json:"expires"`
	IssuedBy string     `json:"issuedBy"`
	Status   string     `json:"status"`
	Scope    *scopeJSON `json:"scope,omitempty"`
}

func printCertificates(env *command.Env, records []*api.ClientCertificate) error {
	all := []certificateJSON{}
	for _, r := range records {
		c := certificateJSON{
			Serial: r.Serial, Name: r.Name, Role: "admin", Expires: time.Unix(r.Expiry.GetSeconds(), 0).UTC(),
			IssuedBy: r.IssuedBy, Status: "valid",
		}
		switch {
		case r.Serial == "":
			c.Role = "any"
		case r.ReadOnly:
			c.Role = "viewer"
		case r.Scope != nil:
			c.Role, c.Scope = "scoped", newScopeJSON(r.Scope)
		}
		if r.Revoked {
			c.Status = "revoked"
		}
		if c.Expires.After(env.Clock()) {
			all = append(all, c)
		}
	}
	p := env.Printer()
	if p.Format == cli.JSON {
		return p.JSON(all)
	}
	view := cli.View[certificateJSON]{
		ID:    func(c certificateJSON) string { return cmp.Or(c.Serial, c.Name) },
		Name:  func(c certificateJSON) string { return c.Name },
		Order: func(a, b certificateJSON) int { return display.CompareNames(a.Name, b.Name) },
		Columns: []cli.Column[certificateJSON]{
			{Title: "SERIAL", Holds: holds.Name, Value: func(c certificateJSON) string { return cmp.Or(c.Serial, "(all unlisted)") }},
			{Title: "NAME", Holds: holds.Name | holds.Essential, Value: func(c certificateJSON) string { return c.Name }},
			{Title: "ROLE", Value: func(c certificateJSON) string { return c.Role }},
			{Title: "EXPIRES", Holds: holds.Time, Value: func(c certificateJSON) string { return c.Expires.Format(time.RFC3339) }},
			{Title: "ISSUED BY", Fit: cli.Fit{WholeTitle: true}, Value: func(c certificateJSON) string { return c.IssuedBy }},
			{Title: "STATUS", Holds: holds.Essential, Value: func(c certificateJSON) string { return c.Status }},
		},
	}
	if slices.ContainsFunc(all, func(c certificateJSON) bool { return c.Scope != nil }) {
		view.Columns = append(view.Columns, cli.Column[certificateJSON]{
			Title: "SCOPE", Value: func(c certificateJSON) string { return c.Scope.String() },
		})
	}
	return cli.PrintList(p, view, all)
}
