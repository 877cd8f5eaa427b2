package main

import (
	"time"

	"github.com/spf13/cobra"

	"holdfast/internal/cli"
	"holdfast/manager"
)

const migrateHelp = `Convert the state directory OLD, which is in log format 1, to the current format. OLD is only read. NEW must be
empty or not exist. Stop all managers first, the leader last, and migrate the leader's directory.

NEW holds a cluster of one manager, with all objects and their IDs, the specs in the history, and the
releases of stacks. Other managers join it with empty directories. An interrupted migration can be repeated.

If the old managers ran with --release-driver sql=… or memory, OLD has only the deployed releases. Save all
of them with the old "ctl stack export" before you stop the managers, and name that file with --releases.`

// migrateCommand returns the command that converts a state directory in log format 1.
func (p *program) migrateCommand() *cobra.Command {
	var o manager.MigrateOptions
	cmd := &cobra.Command{
		Use:     "migrate OLD NEW",
		Short:   "Convert a state directory in log format 1 to the current format",
		Long:    migrateHelp,
		Example: "  managerd migrate /var/lib/holdfast.old /var/lib/holdfast",
		Args:    cobra.ExactArgs(2),
		RunE: func(_ *cobra.Command, args []string) error {
			p.started = true
			done, err := manager.Migrate(args[0], args[1], o)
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
	cmd.Flags().StringVar(&o.Advertise, "advertise-remote-api", "", "HOST:PORT at which others will reach this manager (default: as before)")
	cmd.Flags().StringVar(&o.Releases, "releases", "", "`FILE` with the output of the old \"ctl stack export\"")
	return cmd
}

func (p *program) printMigrated(oldDir, newDir string, o manager.MigrateOptions, m manager.Migrated) {
	p.printf("Migrated %s, %s.\n%s is unchanged.\n\n", describe(m.Kept, time.Now()), counted(m.Versions, "earlier spec"), oldDir)
	for _, note := range m.Notes {
		p.printf("* %s\n", cli.Clean(note))
	}
	for _, other := range m.Others {
		p.printf("* Manager %s at %s must join again, with an empty directory.\n", cli.Clean(other.Hostname), cli.Clean(other.Addr))
	}
	if len(m.Others) > 0 {
		p.printf("* This log ends in term %d at revision %d. If another manager's ends later, migrate that one instead.\n", m.Term, m.Revision)
	}
	if o.Releases == "" {
		p.printf("* Releases that --release-driver kept outside of the cluster are not included without --releases.\n")
	}
	p.printf("* Watches cannot resume from earlier revisions. The join tokens are new.\n")
	p.printf("* Controllers are off, as before. To let the managers run services: ctl cluster update --controllers\n")
	p.printf("\nThe cluster is now in %s. ", newDir)
	p.printNext(newDir, m.Addr, "TOKEN")
	p.printf("\nThis prints the token: ctl cluster token manager -q\n")
}
