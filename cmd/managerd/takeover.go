package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"filippo.io/age"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/cli/commandline"
	"holdfast/internal/cli/display"
	"holdfast/internal/host/hostaddr"
	"holdfast/internal/host/settings"
	"holdfast/internal/manager/member/statedir"
	"holdfast/internal/manager/swarm/follow/member"
	"holdfast/internal/manager/swarm/mirror"
	"holdfast/internal/manager/swarm/takeover"
	"holdfast/internal/model/backupfile"
	"holdfast/manager"
)

// defaultTakeOverRemote leaves port 2377 to the engine on the same machine.
const defaultTakeOverRemote = ":2378"

// takingOver are the flags of managerd take-over.
type takingOver struct {
	following
	dryRun                 bool
	accept                 []string
	backup, passphraseFile string
}

const takeOverHelp = `Take over a running Docker swarm as its manager. No containers restart. The swarm's managers become manager engines,
and their sockets keep working.

The command takes the same arguments as "managerd follow". If that command is running, stop it first. Its
history is kept.

The command shows what would change, asks for confirmation, and saves a backup. It then takes over and keeps running
as the manager.

If the takeover is interrupted, either Docker's managers continue as before, or you run the same command again to
complete it. To return to Docker Swarm later, run "ctl cluster hand-back".`

const tookOver = `
Holdfast now leads the swarm, with ONE manager. While this manager is down, containers keep running, but nothing can be changed
and failed tasks are not replaced.

Each node must now connect to %s. If a firewall prevents that, the node's containers keep running, and its tasks are held.
After a minute, check that all nodes are ready:

    ctl node ls

From now on, start the manager with the same command, or with:

    managerd --state-dir %s

If the Holdfast package is installed, stop this process and run:

    systemctl disable holdfast-follow; systemctl enable --now holdfast
%s
To add two more managers, print the join command, and run it on two other machines:

    ctl cluster token manager

To return to Docker Swarm:

    ctl cluster hand-back

The former managers' disks still contain the swarm's old state, including its secrets and its CA key. To invalidate that key, rotate
the CA. The takeover's backup cannot be handed back after that, so save a new one:

    ctl cluster ca --rotate
    ctl cluster snapshot save after-takeover.backup

`

// takeOverCommand returns the command that takes a swarm over.
func (p *program) takeOverCommand() *cobra.Command {
	var o takingOver
	cmd := &cobra.Command{
		Use:   "take-over [HOST:PORT]",
		Short: "Take over a running Docker swarm as its manager",
		Long:  takeOverHelp,
		Args:  commandline.MaxArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			cfg, err := o.config(p.stderr)
			if err != nil {
				return err
			}
			p.started = true
			if err := statedir.CheckMigrated(o.stateDir); err != nil {
				return err
			}
			if err := useStored(&cfg, cmd.Flags()); err != nil {
				return err
			}
			if err := cfg.Docker.Check(); err != nil { // the manager would fail only after the swarm has been converted
				return err
			}
			if !o.dryRun && statedir.TookOver(o.stateDir) {
				storeOnce(cfg, cmd.Flags()) // the command may have been interrupted before it stored them
				return p.serveAgain(cmd.Context(), cfg)
			}
			cfg.UnlockKey, err = p.takeOver(cmd.Context(), &o, cfg, args)
			if err != nil || o.dryRun {
				return err
			}
			storeOnce(cfg, cmd.Flags())
			cfg.Ready = func(r manager.Ready) {
				p.printf(tookOver+"%s\n", r.Remote, display.ShellWord(o.stateDir), notStored(cmd.Flags()), r)
			}
			return serve(cmd.Context(), cfg)
		},
	}
	f := cmd.Flags()
	o.addSwarmFlags(f)
	f.Lookup("listen-remote-api").DefValue, o.remote = defaultTakeOverRemote, defaultTakeOverRemote
	f.BoolVar(&o.dryRun, "dry-run", false, "only show what would change")
	f.StringSliceVar(&o.accept, "accept", nil, "continue even though the takeover would change the object with this `NAME`; can be repeated")
	f.StringVar(&o.backup, "backup", "", "`FILE` for the backup of the swarm (default: swarm-TIME.backup)")
	f.StringVar(&o.passphraseFile, "passphrase-file", "",
		"`FILE` with the passphrase for the swarm's backup, used if there is no --backup-key (default: prompt for it)")
	return cmd
}

// serveAgain runs the manager of a swarm that was taken over earlier. It fails if the cluster was handed back since, because the caller
// would take the manager for the swarm's leader.
func (p *program) serveAgain(ctx context.Context, cfg manager.Config) error {
	cfg.Ready = func(r manager.Ready) { p.printf("%s\n", r) }
	cfg.IfHandedBack = errkind.Field("--state-dir", "%s belongs to a cluster that was handed back to Docker", cfg.StateDir).
		WithHint("to take over the swarm again, use an empty state directory. To read the history, or to finish or abort the hand-back, "+
			"run: managerd --state-dir %s --listen-remote-api %s", display.ShellWord(cfg.StateDir), cfg.Remote)
	return serve(ctx, cfg)
}

// storeOnce stores the settings of a takeover, unless an earlier run has done that. It only logs an error, because the swarm has no other
// manager by now.
func storeOnce(cfg manager.Config, flags *pflag.FlagSet) {
	stored, err := settings.Read(cfg.StateDir)
	if err == nil && stored[settings.Listen] == "" && stored[settings.Advertise] == "" {
		err = storeConfig(cfg, flags)
	}
	if err != nil {
		cfg.Logger.Error("could not store this manager's addresses, so pass them as flags at each start", "err", err)
	}
}

// addressAndName returns the address and the hostname of the new manager. The address has only a port if the swarm decides the host.
func addressAndName(cfg manager.Config) (addr, hostname string, err error) {
	if cfg.Advertise == "" && hostaddr.IsWildcard(hostaddr.Host(cfg.Remote)) {
		cfg.Advertise = ":" + hostaddr.Port(cfg.Remote)
	}
	return whereAndWho(cfg)
}

func (p *program) takeOver(ctx context.Context, o *takingOver, cfg manager.Config, args []string) (unlockKey []byte, err error) {
	backupFile, err := filepath.Abs(cmp.Or(o.backup, time.Now().UTC().Format("swarm-20060102T150405Z.backup")))
	if err != nil {
		return nil, err
	}
	t := takeover.Options{
		StateDir: o.stateDir, Addr: cfg.Advertise, Hostname: cfg.Hostname, Accept: o.accept, UnlockKey: askUnlockKey,
		PluginEngine: cfg.PluginEngine, Listen: cfg.Remote,
		Show: func(plan takeover.Plan) { p.showPlan(plan, backupFile) },
		Step: func(text string) { p.printf("%s.\n", cli.Clean(text)) },
		Agree: func() (string, []age.Recipient, error) {
			if err := p.confirm("Take over the swarm?", o.yes); err != nil {
				return "", nil, err
			}
			to, err := o.recipients()
			return backupFile, to, err
		},
	}
	if t.Addr, t.Hostname, err = addressAndName(cfg); err != nil {
		return nil, err
	}
	if err := checkFree(cfg.Remote); err != nil && !o.dryRun {
		return nil, err
	}
	leave := func() error { return nil }
	t.Open = func() (swarm *mirror.Source, err error) {
		swarm, leave, err = p.openSwarm(ctx, o, cfg, args)
		return swarm, err
	}
	if o.dryRun {
		err = takeover.DryRun(ctx, t)
	} else if unlockKey, err = takeover.Run(ctx, t); err == nil {
		return unlockKey, nil
	}
	return nil, errors.Join(err, leave())
}

// checkFree fails if the manager could not listen, which it would find out only after the swarm's managers have given up.
func checkFree(addr string) error {
	if err := hostaddr.CheckListen(addr); err != nil {
		return errkind.Field("--listen-remote-api", "cannot listen on %s: %v", addr, err).
			WithHint("if a follower is running on this machine, stop it first")
	}
	return nil
}

// openSwarm returns the way to the swarm, and the function that removes the node which it has had to make there.
func (p *program) openSwarm(
	ctx context.Context, o *takingOver, cfg manager.Config, args []string,
) (_ *mirror.Source, leave func() error, _ error) {
	dir, leave := statedir.Swarm(o.stateDir), func() error { return nil }
	if member.HasVote(dir) {
		return nil, leave, errkind.New(errkind.Refused, "this follower is still a voting member of the swarm").
			WithHint("run managerd follow until it logs that it has given up its vote")
	}
	switch {
	case exists(dir):
	case len(args) == 0:
		if _, err := o.engine.SwarmID(); err != nil {
			return nil, leave, err
		}
		swarm, err := o.engine.Open()
		return swarm, leave, err
	default:
		asker := o.following
		if o.dryRun {
			temporary, err := os.MkdirTemp("", "holdfast")
			if err != nil {
				return nil, leave, err
			}
			asker.stateDir, dir = temporary, statedir.Swarm(temporary)
			leave = func() error { return os.RemoveAll(temporary) }
		}
		if _, err := p.enroll(ctx, &asker, args[0]); err != nil {
			return nil, leave, err
		}
		removeTemporary := leave
		leave = func() error {
			if err := member.Leave(context.WithoutCancel(ctx), dir); err != nil {
				return err
			}
			return errors.Join(os.RemoveAll(dir), removeTemporary())
		}
	}
	swarm, err := mirror.Open(dir, cfg.Logger)
	return swarm, leave, err
}

func (p *program) showPlan(plan takeover.Plan, backupFile string) {
	lines := []string{fmt.Sprintf("Swarm %s has %d nodes, %d services and %d running tasks. "+
		"These managers will become manager engines: %s.",
		plan.Swarm, plan.Nodes, plan.Services, plan.Running, strings.Join(plan.Managers, ", "))}
	lines = append(lines,
		"All nodes must reach the new manager at "+plan.Addr+". The swarm's managers are at "+strings.Join(plan.ManagerAddrs, ", ")+".",
		"The swarm will be backed up to "+backupFile+".")
	for _, f := range plan.Findings {
		lines = append(lines, "  "+cmp.Or(f.Subject, "swarm")+": "+f.Text)
	}
	if len(plan.Bound) > 0 {
		lines = append(lines, "These services have local volumes, so their tasks will wait for their nodes instead of failing over: "+
			strings.Join(plan.Bound, ", ")+". If the volumes are only caches, add the label holdfast.sticky=false.")
	}
	if len(plan.Findings) == 0 {
		lines = append(lines, "No container would stop or start.")
	}
	p.printLines(lines)
}

// recipients returns who can decrypt the backup.
func (o *takingOver) recipients() ([]age.Recipient, error) {
	if len(o.backupKeys) > 0 {
		return backupfile.Recipients(o.backupKeys, nil)
	}
	var passphrase, again string
	var err error
	switch in := cli.System(); {
	case o.passphraseFile != "":
		passphrase, err = backupfile.ReadPassphrase(o.passphraseFile)
	case !in.InIsTerminal():
		err = errkind.New(errkind.Invalid, "--passphrase-file or --backup-key is required: a backup is always encrypted")
	default:
		if passphrase, err = in.ReadSecret("Passphrase for the backup: "); err == nil {
			again, err = in.ReadSecret("Repeat the passphrase: ")
		}
		if err == nil && again != passphrase {
			err = errkind.New(errkind.Invalid, "the passphrases do not match")
		}
	}
	if err != nil {
		return nil, err
	}
	r, err := age.NewScryptRecipient(passphrase)
	return []age.Recipient{r}, err
}
