package task

import (
	"context"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/objects/listing"
	"holdfast/errkind"
	"holdfast/internal/model/id"
	"holdfast/internal/model/kinds"
)

type lsOptions struct {
	services []string
	printer  printer
}

func newLs(env *command.Env) *cobra.Command {
	o := &lsOptions{}
	return listing.Ls{Kind: kinds.Task(), Flags: o.flags, Narrow: o.narrow, Print: o.printer.print}.New(env)
}

func (o *lsOptions) flags(fs *pflag.FlagSet) {
	o.printer.flags(fs)
	fs.StringArrayVar(&o.services, "service", nil,
		"only list tasks of the service `NAME|ID`; may be repeated to list the tasks of several services")
}

// narrow limits the selector to the tasks of the given services.
func (o *lsOptions) narrow(ctx context.Context, c *client.Client, selected *holdfast.Selector) error {
	for _, name := range o.services {
		s, err := command.ResolveAs[*api.Service](ctx, c, kinds.Service(), name)
		switch {
		case err == nil:
			selected.ServiceIDs = append(selected.ServiceIDs, s.ID)
		case errkind.Is(err, errkind.NotFound) && id.Valid(name):
			// Tasks may remain after their service was removed.
			selected.ServiceIDs = append(selected.ServiceIDs, name)
		default:
			return err
		}
	}
	return nil
}
