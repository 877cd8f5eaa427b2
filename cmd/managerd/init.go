package main

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/internal/shell"
	"holdfast/manager"
)

// initCommand returns the command that creates a cluster.
func (p *program) initCommand() *cobra.Command {
	var stateDir, advertise string
	var noControllers bool
	var pools []string
	var subnetSize, dataPathPort uint32
	cmd := &cobra.Command{
		Use:   "init",
		Short: "Create a cluster in an empty folder",
		Long: `Create a cluster in an empty folder, and print the commands that start its first manager and join others.

Only this command creates a cluster. A manager refuses to start on an empty folder, because the disk
may just not be mounted.`,
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			p.started = true
			hostname, err := os.Hostname()
			if err != nil {
				return err
			}
			addr := advertise
			if addr == "" {
				if addr, err = manager.Advertised(defaultRemote); err != nil {
					return err
				}
			}
			made, err := manager.Init(stateDir, addr, hostname, func(c *api.Cluster) {
				c.Spec.Controllers = !noControllers
				c.DefaultAddressPool, c.SubnetSize, c.VXLANUDPPort = pools, subnetSize, dataPathPort
			})
			if err != nil {
				return err
			}
			if err := storeAdvertised(stateDir, advertise); err != nil {
				return err
			}
			p.printf("Created cluster %s in %s. ", made.ClusterID, stateDir)
			p.printNext(stateDir, addr, made.Tokens.Manager)
			return nil
		},
	}
	cmd.Flags().StringVar(&stateDir, "state-dir", defaultStateDir, "empty folder for the state of the first manager")
	cmd.Flags().StringVar(&advertise, "advertise-remote-api", "", "HOST:PORT at which others will reach this manager (default: the address that this machine uses to reach others)")
	cmd.Flags().BoolVar(&noControllers, "no-controllers", false, "leave the tasks of services to a controller of your own; ctl cluster update --controllers changes it later")
	cmd.Flags().StringSliceVar(&pools, "default-addr-pool", []string{"10.0.0.0/8"}, "subnets from which the cluster's networks get theirs")
	cmd.Flags().Uint32Var(&subnetSize, "default-addr-pool-mask-length", 24, "size of these networks' subnets")
	cmd.Flags().Uint32Var(&dataPathPort, "data-path-port", 0, "UDP `port` for the traffic between containers, 1024 to 49151 (default 4789)")
	return cmd
}

// printNext says how to start the manager of a cluster that has only this one, and how others join it at addr.
func (p *program) printNext(stateDir, addr, token string) {
	p.printf(`To start its first manager:

%s
Once it is running, join other managers, each with an empty folder:

    managerd --state-dir DIR --join-addr %[2]s --join-token %[3]s

Or, where the package is installed:

    echo %[3]s | managerd join %[2]s
    systemctl enable --now holdfast
    ctl node join-engine --manager
`, startCommands(stateDir), addr, token)
}

// startCommands returns the lines that start the manager of a folder, by hand and as the package's service.
func startCommands(stateDir string) string {
	byHand := fmt.Sprintf("    managerd --state-dir %s\n", shell.Quote(stateDir))
	if stateDir != defaultStateDir {
		return byHand
	}
	return byHand + "\nOr, where the package is installed, as a service that runs containers on this machine's Docker Engine:\n\n" +
		"    systemctl enable --now holdfast\n    ctl node join-engine --manager\n"
}
