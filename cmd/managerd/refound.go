package main

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/cli"
	"holdfast/internal/cli/commandline"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/manual"
	"holdfast/internal/host/settings"
	"holdfast/internal/manager/member/listen"
	"holdfast/internal/manager/member/statedir"
	"holdfast/internal/model/backupfile"
	"holdfast/internal/model/kinds"
	"holdfast/manager"
)

// refounding are the flags of the commands after which a cluster goes on with one manager.
type refounding struct {
	stateDir, advertise string
	yes                 bool
	manager.Refounding
}

func (r *refounding) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&r.stateDir, "state-dir", defaultStateDir, "state directory of this manager")
	cmd.Flags().BoolVarP(&r.yes, "yes", "y", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&r.Force, "force", false, "force the other managers to stop, even if they have a quorum")
}

const restoreHelp = `Restore a cluster from a backup that was saved with "ctl cluster snapshot save". You can restore on any machine and
at any address. The state directory must be empty.

The cluster returns to its state at the time of the backup, including its services, secrets, keys and join tokens.
This manager is its only manager.

Without --force, the restore is refused while the managers listed in the backup have a quorum. The old managers stop
when they contact the restored manager, and keep their state. However, if they had a quorum during the restore and
were merely unreachable, the restored manager stops instead, unless you used --force.

Use --trial to test a backup alongside the running cluster. The trial copy has a new CA, so no manager, engine or
client can mistake it for the real cluster.

Workers find the restored manager if it has the address of a former manager, so it takes such an address if this
machine has one. Otherwise, redirect the workers at once. Engines keep the containers that are in the backup, and
remove those that were started later. The tasks of an engine that does not connect in time are replaced. Tasks with
local volumes wait for their node instead.`

// restoreCommand returns the command that restores a cluster from a backup.
func (p *program) restoreCommand() *cobra.Command {
	var o refounding
	keys := backupfile.Keys{}
	cmd := &cobra.Command{
		Use:     "restore FILE",
		Short:   "Restore a cluster from a backup into an empty state directory",
		Long:    restoreHelp,
		Example: "  managerd restore --identity-file key.txt prod.backup\n  systemctl enable --now holdfast",
		Args:    commandline.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			p.started = true
			if err := statedir.CheckMigrated(o.stateDir); err != nil { // before asking for a passphrase
				return err
			}
			hostname, err := os.Hostname()
			if err != nil {
				return fmt.Errorf("read this machine's hostname: %w", err)
			}
			if in := cli.System(); in.InIsTerminal() {
				keys.Ask = func() (string, error) { return in.ReadSecret("Passphrase of the backup: ") }
			}
			with, err := keys.Identities()
			if err != nil {
				return err
			}
			kept, err := o.Restore(o.stateDir, o.advertise, hostname, args[0], with, func(k manager.Kept) error {
				p.printf("%s contains %s.\n", args[0], describe(k, time.Now()))
				if !o.Trial {
					p.printUndone(k)
					p.printVolumes(k)
					p.printAddresses(k)
				}
				return p.agree(k, "Restore this backup?", o.yes)
			})
			if err != nil {
				return err
			}
			if usual, _ := listen.Advertised(defaultRemote); kept.Addr != usual { // else the manager finds it by itself
				o.advertise = kept.Addr
			}
			if err := storeAdvertised(o.stateDir, o.advertise); err != nil {
				return err
			}
			if o.Trial {
				return p.printTrial(o.stateDir)
			}
			p.printf("\nRestored cluster %s in %s. ", kept.ClusterID, o.stateDir)
			p.printNext(o.stateDir, kept.Addr, kept.Tokens.Manager)
			p.printEngines(kept)
			p.printLock(kept)
			return nil
		},
	}
	o.addFlags(cmd)
	cmd.Flags().StringVar(&o.advertise, "advertise-remote-api", "",
		"HOST:PORT at which other nodes will reach this manager "+
			"(default: a former manager's address if this machine has it, else this machine's outbound address)")
	cmd.Flags().BoolVar(&o.Trial, "trial", false,
		"restore an isolated test copy, which stops no other managers and which no engine connects to")
	cmd.Flags().StringVar(&keys.IdentityFile, "identity-file", "", "file with the private key of one of the backup's recipients")
	cmd.Flags().StringVar(&keys.PassphraseFile, "passphrase-file", "", "file with the backup's passphrase (default: prompt for it)")
	return cmd
}

const forceHelp = `Recover a cluster with a single manager, after a majority of its managers has been permanently lost.

Stop a surviving manager, and run this command on its machine. If several managers survive, choose the one with the
newest revision, which "managerd verify" shows.

Everything in this manager's log is kept. You lose only the most recent writes, if they had not reached this
manager.

The other managers stop when they contact this manager, and keep their state. Without --force, the command is
refused while they have a quorum.

The previous log is kept as raft.old in the state directory. An older raft.old gets a timestamp in its name.`

// forceCommand returns the command that makes a manager the only one of its cluster.
func (p *program) forceCommand() *cobra.Command {
	var o refounding
	cmd := &cobra.Command{
		Use:     "force-new-cluster",
		Short:   "Recover from the loss of quorum with a single manager",
		Long:    forceHelp,
		Example: "  systemctl stop holdfast\n  managerd force-new-cluster\n  systemctl start holdfast",
		Args:    commandline.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			p.started = true
			if _, err := settings.Read(o.stateDir); err != nil { // before anything is changed
				return err
			}
			kept, err := manager.ForceNewCluster(o.stateDir, o.advertise, askUnlockKey, o.Refounding, func(k manager.Kept) error {
				p.printf("%s contains %s.\n", o.stateDir, describe(k, time.Now()))
				for _, other := range k.Others {
					p.printf("Manager %s at %s will not be able to rejoin with its current state.\n", other.Hostname, other.Addr)
				}
				if len(k.Others) > 0 {
					p.printf("Writes that reached only those managers will be lost. If you can still start a majority of the managers, " +
						"do that instead.\n")
				}
				p.printVolumes(k)
				return p.agree(k, "Continue with this manager as the only manager?", o.yes)
			})
			if err != nil {
				return err
			}
			if err := storeAdvertised(o.stateDir, o.advertise); err != nil {
				return err
			}
			p.printf("\nThis manager is now the only manager of cluster %s. ", kept.ClusterID)
			p.printNext(o.stateDir, kept.Addr, kept.Tokens.Manager)
			if kept.Locked { // unlike a restore, this command keeps the locked data keys
				p.printf("\nThe manager starts locked, and its start does not finish until you enter the unlock key in another terminal:\n\n" +
					"    ctl cluster unlock\n")
			}
			p.printf("\nThe previous Raft log is in %s/raft.old. You need it to undo this command, "+
				"so keep it until the cluster is healthy.\n", o.stateDir)
			p.printLock(kept)
			return nil
		},
	}
	o.addFlags(cmd)
	cmd.Flags().StringVar(&o.advertise, "advertise-remote-api", "",
		"HOST:PORT at which other nodes reach this manager (default: its previous address)")
	return cmd
}

// agree asks whether to go on. After a yes it shows the unlock key, before anything is written that needs it.
func (p *program) agree(k manager.Kept, question string, yes bool) error {
	if len(k.Serving) > 0 {
		p.printf("The managers at %s have a quorum. They will stop, and the cluster will lose the writes that only they have stored.\n",
			cli.Clean(strings.Join(k.Serving, ", ")))
	}
	if err := p.confirm(question, yes); err != nil {
		return err
	}
	if k.UnlockKey != nil {
		p.printf("\nAutolock is enabled with the following unlock key, which may differ from your most recent key. "+
			"Store it safely:\n\n    %s\n",
			ca.FormatUnlockKey(k.UnlockKey))
	}
	return nil
}

func (p *program) printTrial(stateDir string) error {
	socket, err := filepath.Abs(settings.DevSocket(stateDir))
	if err != nil {
		return err
	}
	p.printf(`
Restored a trial copy in %[1]s. The copy has its own CA, so connect ctl to its control socket:

    managerd --state-dir %[1]s --listen-gossip none --listen-control-api %[2]s
    ctl --socket %[2]s service ls
`, display.ShellWord(stateDir), display.ShellWord("unix://"+socket))
	return nil
}

// askUnlockKey asks for the key that unlocks the managers.
func askUnlockKey() ([]byte, error) {
	text, err := cli.System().ReadSecret("Unlock key: ")
	if err == nil && text == "" {
		err = errkind.New(errkind.Refused, "the unlock key is required").WithHint("type the key, or pass it on standard input")
	}
	if err != nil {
		return nil, fmt.Errorf("this manager is locked: %w", err)
	}
	return ca.ParseUnlockKey(text)
}

// printUndone says what a restore undoes. A backup cannot name what came after it, so this lists what stays.
func (p *program) printUndone(k manager.Kept) {
	p.printf("\nAll changes since the backup will be lost. Services created since then are removed, " +
		"and nodes that joined since then must join again.\n")
	p.printf("Certificates and join tokens that were revoked since the backup become valid again.\n")
	if len(k.Services) == 0 {
		p.printf("The backup contains no services, so the engines will remove all service containers.\n\n")
		return
	}
	p.printf("Services revert to the images below. Engines keep the listed containers if they are still running, " +
		"and remove all other service containers:\n\n")
	var withData []string
	for _, s := range k.Services {
		var places []string
		for _, node := range slices.Sorted(maps.Keys(s.Containers)) {
			places = append(places, fmt.Sprintf("%d on %s", s.Containers[node], node))
		}
		p.printf("%s\n", cli.Clean(fmt.Sprintf("  %s (%s): %s", s.Name, s.Image, cmp.Or(strings.Join(places, ", "), "none"))))
		if s.HasLocalData {
			withData = append(withData, s.Name)
		}
	}
	if len(withData) > 0 {
		p.printf("\nThese services have local volumes: %s. Their tasks return to the nodes that they had at the time of the backup. "+
			"If one has moved since, it gets its older data, and the managers cannot tell. Note where each runs now, with docker ps, "+
			"and move it there again before clients use it: ctl service home --accept --node NODE SERVICE\n"+
			"A task waits until its node has connected. If that machine is lost, the same command goes on without its data.\n",
			cli.Clean(strings.Join(withData, ", ")))
	}
	p.printf("\n")
}

// printVolumes lists the cluster volumes, and the nodes that their new tasks will wait for.
func (p *program) printVolumes(k manager.Kept) {
	if len(k.Volumes) == 0 {
		return
	}
	p.printf("These cluster volumes may have moved. Their new tasks wait until the listed nodes have reconnected or were removed:\n\n")
	for _, v := range k.Volumes {
		p.printf("%s\n", cli.Clean(fmt.Sprintf("  %s: last attached to %s; waits for %s", v.Name,
			cmp.Or(strings.Join(v.Attached, ", "), "no node"), cmp.Or(strings.Join(v.Awaited, ", "), "no other node"))))
	}
	p.printf("\n")
}

// printAddresses says where the managers of a backup were, and where the restored one will be.
func (p *program) printAddresses(k manager.Kept) {
	var former []string
	for _, m := range k.Others {
		former = append(former, m.Hostname+" at "+m.Addr)
	}
	p.printf("%s\n", cli.Clean("The former managers were "+strings.Join(former, ", ")+". This manager will be at "+k.Addr+"."))
}

// printEngines says how the engines return to a restored cluster. Leaving the swarm stops an engine's containers, so it is the last resort.
func (p *program) printEngines(k manager.Kept) {
	if slices.ContainsFunc(k.Others, func(m holdfast.Peer) bool { return m.Addr == k.Addr }) {
		p.printf("\nThe Docker Engines know this manager's address, and reconnect by themselves.\n")
	} else {
		p.printf("\nManager engines reconnect by themselves. Workers do not know this manager's address, so redirect them, "+
			"as described under %s. Do that first, because the tasks of a worker that stays silent are replaced, "+
			"unless they have local volumes.\n", manual.Section("Redirect a worker", "operate/machines.md"))
	}
	p.printf("An engine must join again only if it has joined after the backup, or if the CA was rotated after the backup. "+
		"See %s.\n", manual.Section("Let an engine join again", "operate/machines.md"))
}

// printLock reminds of the unlock key, without which the only manager would not start again.
func (p *program) printLock(k manager.Kept) {
	if k.Locked {
		p.printf("\nOnce this manager is running, unlock each manager engine that has restarted: docker swarm unlock\n" +
			"The lost managers also knew the unlock key, so rotate it afterwards: ctl cluster unlock-key --rotate\n")
	}
}

// describe says what is kept.
func describe(k manager.Kept, now time.Time) string {
	var objects []string
	for _, kind := range kinds.All() {
		if n := k.Objects[kind.Number]; n > 0 && kind.Number != holdfast.Kind_KIND_CLUSTER {
			objects = append(objects, counted(n, kind.Noun))
		}
	}
	return fmt.Sprintf("cluster %s as of %s (%v ago), at revision %d, with %s",
		k.ClusterID, k.At.UTC().Format(time.RFC3339), now.Sub(k.At).Round(time.Second), k.Revision, strings.Join(objects, ", "))
}
