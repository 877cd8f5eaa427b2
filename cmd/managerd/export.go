package main

import (
	"errors"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/cli/commandline"
	"holdfast/internal/manager/member/listen"
	"holdfast/internal/manager/swarm/follow"
	"holdfast/internal/manager/swarm/follow/swarmdir"
	"holdfast/internal/model/backupfile"
	"holdfast/internal/model/clusterstate"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/secretenv"
)

// exportCommand returns the command that makes the directory of a Docker swarm's manager from a backup.
func (p *program) exportCommand() *cobra.Command {
	var advertise string
	var accept []string
	keys := backupfile.Keys{}
	cmd := &cobra.Command{
		Use:   "export-swarm FILE DIR",
		Short: "Recreate a Docker swarm from a backup",
		Long: `Recover a Docker swarm that has lost its managers. The command writes a directory from which a Docker Engine starts
as the swarm's only manager.

FILE is a backup of a cluster that follows the swarm, saved with "ctl cluster snapshot save". DIR is the "swarm"
directory in the engine's data root. The engine must be stopped and must not be part of a swarm.

The swarm returns to its state at the time of the backup, with all services, secrets and keys. The other managers
become workers. The surviving nodes find the new manager only if it has an address that they already know.`,
		Example: `  systemctl stop docker
  managerd export-swarm prod.backup /var/lib/docker/swarm
  systemctl start docker`,
		Args: commandline.ExactArgs(2), //nolint:mnd // FILE and DIR
		RunE: func(_ *cobra.Command, args []string) (err error) {
			p.started = true
			if advertise == "" {
				if advertise, err = listen.Advertised(defaultRemote); err != nil {
					return aboutAdvertiseAddr(err)
				}
			}
			if in := cli.System(); in.InIsTerminal() {
				keys.Ask = func() (string, error) { return in.ReadSecret("Passphrase of the backup: ") }
			}
			s, err := readBackup(args[0], keys)
			if err != nil {
				return err
			}
			if err := clusterstate.CheckSecretVariables(secretenv.Users(s.Services), accept); err != nil {
				return err
			}
			if err := swarmdir.Write(args[1], s, swarmdir.WriteOptions{Addr: advertise}); err != nil {
				return aboutAdvertiseAddr(err)
			}
			p.printf(`Wrote %s: %s. Now start the Docker Engine that uses this directory.
It becomes the manager of swarm %s at %s. To add more managers, run:

    docker swarm join-token manager
`, args[1], objectCounts(s), s.Clusters[0].ID, advertise)
			return nil
		},
	}
	cmd.Flags().StringVar(&keys.IdentityFile, "identity-file", "", "file with the private key of one of the backup's recipients")
	cmd.Flags().StringVar(&keys.PassphraseFile, "passphrase-file", "", "file with the backup's passphrase (default: prompt for it)")
	cmd.Flags().StringVar(&advertise, "advertise-addr", "",
		"IP[:PORT] at which other nodes reach the engine (default: this machine's outbound address)")
	cmd.Flags().StringSliceVar(&accept, "accept", nil,
		"continue even though the service with this `NAME` has secrets as variables; can be repeated")
	return cmd
}

// aboutAdvertiseAddr makes an error about the engine's address name the flag of export-swarm.
func aboutAdvertiseAddr(err error) error {
	if e, ok := errors.AsType[*errkind.Error](err); ok && (e.Field == "addr" || e.Field == "--advertise-remote-api") {
		return errkind.Field("--advertise-addr", "%s", e.Msg).WithHint("pass the IP[:PORT] at which other nodes reach the engine")
	}
	return err
}

// readBackup returns the objects of the swarm that are in a backup.
func readBackup(path string, keys backupfile.Keys) (_ *api.StoreSnapshot, err error) {
	with, err := keys.Identities()
	if err != nil {
		return nil, err
	}
	f, err := backupfile.Open(path, with...)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	s := &api.StoreSnapshot{}
	if _, err := f.ReadAll(func(o kinds.Object) error {
		follow.Export(s, o)
		return nil
	}); err != nil {
		return nil, err
	}
	if len(s.Clusters) == 0 {
		return nil, errkind.New(errkind.Refused, "%s is a backup of cluster %s, which does not follow a Docker swarm", path, f.Header.ClusterID).
			WithHint("only a follower's backup can be exported as a swarm")
	}
	return s, nil
}
