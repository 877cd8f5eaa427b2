package main

import (
	"cmp"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holdfast/api"
	"holdfast/internal/cli"
	"holdfast/internal/cli/commandline"
	"holdfast/internal/cli/display"
	"holdfast/internal/host/settings"
	"holdfast/internal/manager/member/listen"
	"holdfast/manager"
)

// initCommand returns the command that creates a cluster.
func (p *program) initCommand() *cobra.Command {
	var o options
	var noControllers bool
	var pools []string
	var subnetSize, dataPathPort uint32
	cmd := &cobra.Command{
		Use:   "init",
		Short: "Create a cluster in an empty state directory",
		Long: `Create a cluster in an empty state directory. Then print the commands that start the first manager and join other
managers. The manager's addresses and its --hostname are stored in the state directory.

Only this command creates a cluster. A manager refuses to start with an empty state directory, because an empty
directory may mean that a disk is not mounted.`,
		Args: commandline.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			given, err := o.givenSettings(cmd.Flags())
			if err != nil {
				return err
			}
			p.started = true

			hostname, addr := o.hostname, o.advertise
			if hostname == "" {
				if hostname, err = os.Hostname(); err != nil {
					return fmt.Errorf("read this machine's hostname: %w", err)
				}
			}
			if addr == "" {
				if addr, err = listen.Advertised(cmp.Or(o.remote, defaultRemote)); err != nil {
					return err
				}
			}

			made, err := manager.Init(o.stateDir, addr, hostname, func(c *api.Cluster) {
				c.Spec.Controllers = !noControllers
				c.DefaultAddressPool, c.SubnetSize, c.VXLANUDPPort = pools, subnetSize, dataPathPort
			})
			if err != nil {
				return err
			}
			if err := storeAdvertised(o.stateDir, o.advertise); err != nil {
				return err
			}
			if err := settings.Update(o.stateDir, given); err != nil {
				return err
			}

			p.printf("Created cluster %s in %s. ", made.ClusterID, o.stateDir)
			p.printNext(o.stateDir, addr, made.Tokens.Manager, o.controlFlag(cmd.Flags())...)
			p.printf("%s", notStored(cmd.Flags()))
			return nil
		},
	}

	ofManager := pflag.NewFlagSet("", pflag.ContinueOnError)
	o.addFlags(ofManager)
	for _, name := range []string{settings.Hostname, settings.Listen, settings.Gossip, controlFlagName} {
		cmd.Flags().AddFlag(ofManager.Lookup(name))
	}
	cmd.Flags().StringVar(&o.stateDir, "state-dir", defaultStateDir, "state directory of the first manager; must be empty")
	cmd.Flags().StringVar(&o.advertise, "advertise-remote-api", "",
		"HOST:PORT at which other nodes will reach this manager (default: this machine's outbound address)")
	cmd.Flags().BoolVar(&noControllers, "no-controllers", false,
		"leave orchestration to your own controller; change this later with ctl cluster update --controllers")
	cmd.Flags().StringSliceVar(&pools, "default-addr-pool", []string{"10.0.0.0/8"}, "address pools from which network subnets are allocated")
	cmd.Flags().Uint32Var(&subnetSize, "default-addr-pool-mask-length", 24,
		"prefix length of the subnets that are allocated from --default-addr-pool")
	cmd.Flags().Uint32Var(&dataPathPort, "data-path-port", 0, "UDP `port` for the traffic between containers, 1024 to 49151 (default 4789)")
	return cmd
}

// printNext says how to start the manager of a cluster that has only this one, and how others join it at addr.
func (p *program) printNext(stateDir, addr, token string, flags ...string) {
	p.printf("To start its first manager:\n\n%s\nOnce it is running, other managers can join. %s",
		startCommands(stateDir, flags...), cli.HowToAddManager(addr, token))
}

// startCommands returns the lines that start the manager of a folder, by hand and as the package's service.
func startCommands(stateDir string, flags ...string) string {
	byHand := "    managerd --state-dir " + strings.Join(append([]string{display.ShellWord(stateDir)}, flags...), " ") + "\n"
	if stateDir != defaultStateDir {
		return byHand
	}
	return byHand + "\nOr, if the Holdfast package is installed, " +
		"start it as a systemd service and join this machine's Docker Engine:\n\n" +
		"    systemctl enable --now holdfast\n    ctl node join-engine --manager\n"
}
