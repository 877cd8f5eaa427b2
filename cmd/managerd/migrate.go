package main

import (
	"time"

	"github.com/spf13/cobra"

	"holdfast/internal/cli"
	"holdfast/internal/cli/commandline"
	"holdfast/internal/manager/recovery"
)

const migrateHelp = `Convert the state directory OLD from log format 1 to the current format, and write the result to NEW. OLD is not
modified. NEW must be empty or not exist. First stop all managers, the leader last. Then migrate the leader's state
directory.

NEW contains a single-manager cluster with all objects and their IDs, the specs in the history, and the stack
releases. The other managers join it with empty state directories. If the migration is interrupted, run it again.

If the old managers ran with --release-driver sql=… or memory, OLD contains only the deployed releases. To keep all
releases, save them with the old "ctl stack export" before you stop the managers. Then pass that file with
--releases.

The history limits are raised if the migrated specs need it, up to 10,000 versions per object and 1 GiB. Helm
releases in configs are kept. The change log is not kept, so past statuses and tasks are lost. The revision jumps
to 2^32, and clients must list the objects again before they watch. The CA, the join tokens and all keys are new.

The command refuses a directory that is in use or damaged, or whose manager was removed or was still joining. Use
another manager's directory then. If you do not know which manager was the leader, migrate each directory. Keep the
result with the highest Raft term, and among those the one with the highest revision.

The command prints a note in these cases:

  - A partly completed write at the end of the log is omitted.
  - Entries that are not known to be committed are kept, because they may have been acknowledged.
  - A spec that fails the current validation is kept. The service's next update must correct it.
  - A release that is damaged, or larger than 1 MiB when compressed, is marked as failed. Its secrets are kept.
  - A release with a higher number than the deployed release is omitted.`

// migrateCommand returns the command that converts a state directory in log format 1.
func (p *program) migrateCommand() *cobra.Command {
	var o recovery.MigrateOptions
	cmd := &cobra.Command{
		Use:     "migrate OLD NEW",
		Short:   "Convert a state directory in log format 1 to the current format",
		Long:    migrateHelp,
		Example: "  managerd migrate /var/lib/holdfast.old /var/lib/holdfast",
		Args:    commandline.ExactArgs(2),
		RunE: func(_ *cobra.Command, args []string) error {
			p.started = true
			done, err := recovery.Migrate(args[0], args[1], o)
			if err != nil {
				return err
			}
			if err := storeAdvertised(args[1], done.Addr); err != nil {
				return err
			}
			p.printMigrated(args[0], args[1], o, done)
			return nil
		},
	}
	cmd.Flags().StringVar(&o.Advertise, "advertise-remote-api", "",
		"HOST:PORT at which other nodes will reach this manager (default: its previous address)")
	cmd.Flags().StringVar(&o.Releases, "releases", "", "`FILE` with the output of the old \"ctl stack export\"")
	return cmd
}

func (p *program) printMigrated(oldDir, newDir string, o recovery.MigrateOptions, m recovery.Migrated) {
	p.printf("Migrated %s, %s.\n%s is unchanged.\n\n", describe(m.Kept, time.Now()), counted(m.Versions, "earlier spec"), oldDir)
	for _, note := range m.Notes {
		p.printf("* %s\n", cli.Clean(note))
	}
	for _, other := range m.Others {
		p.printf("* Manager %s at %s must join again, with an empty state directory.\n", cli.Clean(other.Hostname), cli.Clean(other.Addr))
	}
	if len(m.Others) > 0 {
		p.printf("* This manager's log ends in term %d at revision %d. If another manager's log ends later, "+
			"migrate that manager instead.\n", m.Term, m.Revision)
	}
	if o.Releases == "" {
		p.printf("* Releases that --release-driver stored outside the cluster were not migrated. To include them, use --releases.\n")
	}
	p.printf("* Watches cannot resume from earlier revisions. The join tokens are new.\n")
	p.printf("* Controllers are off, as before. To let the managers run services: ctl cluster update --controllers\n")
	p.printf("\nThe cluster is now in %s. ", newDir)
	p.printNext(newDir, m.Addr, "TOKEN")
	p.printf("\nTo print the join token, run: ctl cluster token manager -q\n")
}
