// Package ui has the command "ctl ui". Package page is what it serves.
package ui

import (
	"context"
	"net"
	"net/netip"

	"github.com/spf13/cobra"

	"holdfast/client"
	"holdfast/cmd/ctl/internal/cmd/ui/page"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/internal/ca"
	"holdfast/internal/cli"
)

// limitsHelp describes how much the views show, and how the web UI is protected.
const limitsHelp = `Views refresh after each change, at most twice a second, and otherwise every four seconds. They have these limits:
  - Lists explain up to 20 services in full, starting with the worst problems.
  - The view of a service draws up to 600 slots, and lists up to 100 tasks.
  - Lists of networks, volumes, secrets, configs and resources show up to 500 objects. A search matches the start of a
    name, group:NAME for volumes, or KIND/ for resources.
  - Each refresh checks at most 20 stacks for drift. An unchanged stack is checked again after a minute.
  - Logs cover the ten newest tasks of a service, or 50 of a stack, with up to 5,000 lines each. The view shows the last
    2,000 matching lines, and a download has all of them. The view shows 4,000 characters of a longer line.
    With more than 200 lines of each task, it refreshes every ten seconds.
  - Usage covers up to 100 tasks at a time. Measuring ends 15 seconds after the view is closed or hidden.
  - The age of backups covers only those that managers make with --backup-dir.

The URL's token is not stored in a cookie, because browsers send cookies to every port of a host. To keep the token out
of process lists, ctl opens the browser with a temporary file. If a sandboxed browser cannot read it, paste the URL.
Requests with a Host other than loopback, or with the Origin of another site, are rejected.`

type options struct {
	port      uint16
	noBrowser bool
}

// New returns the command.
func New(env *command.Env) *cobra.Command {
	o := &options{}
	cmd := &cobra.Command{
		Use:   "ui [flags]",
		Short: "Open the web UI in a browser",
		Long: `Open the web UI in a browser. It shows problems and their causes, who changed what, and how to undo a change.

The web UI is served on 127.0.0.1 until ctl is interrupted. Anyone who has its URL has your permissions, so do not
share the URL.

` + limitsHelp,
		Example: "  ctl ui\n  ctl --context prod ui\n  ctl ui --no-browser --port 8377    # behind ssh -L 8377:127.0.0.1:8377",
		Args:    usage.NoArgs,
		RunE:    env.RunLong(func(ctx context.Context, c *client.Client, _ []string) error { return o.run(ctx, env, c) }),
	}
	cmd.Flags().Uint16Var(&o.port, "port", 0, "listen on this `PORT` (default: any free port)")
	cmd.Flags().BoolVar(&o.noBrowser, "no-browser", false, "print the URL without opening a browser")
	return cmd
}

func (o *options) run(ctx context.Context, env *command.Env, c *client.Client) error {
	name, err := env.ContextName()
	if err != nil {
		return err
	}
	cfg := page.Config{Client: c, Clock: env.Clock, Context: name, TargetFlags: targetFlags(env, name)}
	if cfg.User, err = userOf(env); err != nil {
		return err
	}
	server, err := page.New(ctx, cfg)
	if err != nil {
		return err
	}
	addr := netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), o.port)
	l, err := net.ListenTCP("tcp", net.TCPAddrFromAddrPort(addr))
	if err != nil {
		return &cli.UsageError{
			Msg:  "cannot serve the web UI: " + err.Error(),
			Hint: "choose another --port, or omit it to use any free port",
		}
	}
	defer l.Close()
	url := server.URL(l.Addr())
	if err := env.Printf("%s", url); err != nil {
		return err
	}
	env.Notef("anyone who has this URL has your permissions, so do not share it; press Ctrl-C to stop the web UI")
	if !o.noBrowser {
		defer openBrowser(env, url)()
	}
	return server.Serve(ctx, l)
}

// userOf describes the user's certificate. It returns nil if there is none.
func userOf(env *command.Env) (*ca.Certificate, error) {
	file, err := env.Certificate()
	if err != nil || len(file) == 0 {
		return nil, err
	}
	bundle, err := ca.ParseBundle(file)
	if err != nil {
		return nil, err
	}
	user, err := ca.Describe(bundle.Chain)
	return &user, err
}
