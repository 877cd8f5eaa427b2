package volume

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/localvolume"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
)

func newSave(env *command.Env) *cobra.Command {
	var r holdfast.SaveLocalVolume
	var node string
	cmd := &cobra.Command{
		Use:   "save [flags] NAME",
		Short: "Write a local volume to standard output, as a tar archive",
		Long: `Write a local volume to standard output, as a tar archive. It has the owners, modes, times, links, special files, sparse
files, ACLs and extended attributes, and a checksum. "ctl volume load" refuses the output of a save that has failed.

The command refuses if a task writes to the volume, and no writer starts until it has ended. --stop stops the writers
for that time, except for jobs. They start again by themselves, also if the command is interrupted, or if the archive is
not read for a minute. Their anonymous volumes start empty. --live stops nothing, so a database may not be able to use
that archive.

` + localvolume.Needs,
		Example: "  ctl volume save --stop shop_data >shop_data.tar\n  ctl volume save --live --node worker-1 uploads | gzip >uploads.tar.gz",
		Args:    usage.ExactArgs(1),
	}
	fs := cmd.Flags()
	fs.StringVar(&node, "node", "", "the `NODE` that has the volume, if several do")
	fs.BoolVar(&r.Stop, "stop", false, "stop the tasks that write to the volume, until it is saved")
	fs.BoolVar(&r.Live, "live", false, "let the tasks run, and accept an archive that may be inconsistent")
	image := localvolume.AddImageFlag(fs)

	cmd.RunE = env.Run(func(ctx context.Context, c *client.Client, args []string) error {
		switch {
		case r.Stop && r.Live:
			return cli.Usagef("--stop and --live cannot be used together")
		case cli.IsTerminal(env.Streams.Out):
			return cli.Usagef("a tar archive is not written to a terminal; redirect the output")
		}

		calls := localvolume.Calls{Env: env, Client: c, Image: image}
		v, err := findCopy(ctx, calls, args[0], node)
		if err != nil {
			return err
		}
		r.Volume = *v
		return calls.Save(ctx, &r, env.Streams.Out)
	})
	return command.WithoutOutput(cmd, "")
}

// findCopy returns the copy of a volume that a command is about. It never guesses among several that have been written.
func findCopy(ctx context.Context, calls localvolume.Calls, name, node string) (*holdfast.NodeVolume, error) {
	if node != "" {
		return onNode(ctx, calls.Client, name, node)
	}

	records, err := currentCopies(ctx, calls.Client, name)
	if err == nil && len(records) == 0 { // it may have been created by hand
		if _, err = calls.List(ctx, &holdfast.ListLocalVolumes{}); err == nil {
			ctx, cancel := calls.Env.RestartTimeout(ctx)
			defer cancel()
			records, err = currentCopies(ctx, calls.Client, name)
		}
	}
	isWritten := func(v *api.LocalVolume) bool { return len(v.Writers) > 0 }
	if slices.ContainsFunc(records, isWritten) {
		records = slices.DeleteFunc(records, func(v *api.LocalVolume) bool { return !isWritten(v) })
	}

	switch {
	case err != nil:
		return nil, err
	case len(records) == 0:
		return nil, errkind.New(errkind.NotFound, "no node is known to have a current copy of it").On("volume", name).
			WithHint("to see the volumes of all nodes: ctl volume ls --local")
	case len(records) > 1:
		return nil, &cli.UsageError{Msg: "several nodes have a volume " + name + ": " + nodesOf(records), Hint: "choose one with --node"}
	}
	return &holdfast.NodeVolume{NodeID: records[0].NodeID, Name: name}, nil
}

func onNode(ctx context.Context, c *client.Client, name, node string) (*holdfast.NodeVolume, error) {
	n, err := command.ResolveOrSelf(ctx, c, kinds.Node(), node, api.NodeRole_WORKER)
	if err != nil {
		return nil, err
	}
	return &holdfast.NodeVolume{NodeID: n.GetID(), Name: name}, nil
}

func recordsOf(ctx context.Context, c *client.Client, name string) ([]*api.LocalVolume, error) {
	records, err := command.FindAs[*api.LocalVolume](ctx, c, kinds.LocalVolume(), holdfast.Selector{Names: []string{name}})
	return slices.DeleteFunc(records, func(v *api.LocalVolume) bool { return v.Annotations.Name != name }), err // the index ignores the case
}

func currentCopies(ctx context.Context, c *client.Client, name string) ([]*api.LocalVolume, error) {
	records, err := recordsOf(ctx, c, name)
	return slices.DeleteFunc(records, func(v *api.LocalVolume) bool { return v.Earlier || v.Incomplete }), err
}

func nodesOf(records []*api.LocalVolume) string {
	var names []string
	for _, v := range records {
		names = append(names, kinds.NodeOfCopy(v))
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}

func newLoad(env *command.Env) *cobra.Command {
	var node string
	cmd := &cobra.Command{
		Use:   "load [flags] NAME",
		Short: "Fill a new or empty local volume from a tar archive on standard input",
		Long: `Fill a new or empty local volume from a tar archive on standard input, and record that the node has it. The archive may
come from "ctl volume save" or from tar, and must not be compressed. A new volume gets the options that a service
declares for it.

No task starts on the volume until the archive is verified. If that fails, the volume is emptied or removed again. If a
service is waiting for it, or the manager was lost, it stays marked as incomplete until you load it again or remove it.

` + localvolume.Needs,
		Example: "  ctl volume load --node worker-2 shop_data <shop_data.tar\n  zcat uploads.tar.gz | ctl volume load --node worker-2 uploads",
		Args:    usage.ExactArgs(1),
	}
	cmd.Flags().StringVar(&node, "node", "", "the `NODE` that gets the volume")
	image := localvolume.AddImageFlag(cmd.Flags())

	cmd.RunE = env.Run(func(ctx context.Context, c *client.Client, args []string) error {
		switch {
		case node == "":
			return &cli.UsageError{Msg: "--node is missing", Hint: "name the node that gets the volume; to see the nodes: ctl node ls"}
		case env.Streams.InIsTerminal():
			return cli.Usagef("a tar archive is not read from a terminal; redirect the input")
		}

		v, err := onNode(ctx, c, args[0], node)
		if err != nil {
			return err
		}
		others, err := currentCopies(ctx, c, v.Name)
		if err != nil {
			return err
		}
		if err := (localvolume.Calls{Env: env, Client: c, Image: image}).Load(ctx, v, env.Streams.In); err != nil {
			return err
		}

		env.Donef("Loaded volume %s on node %s.", v.Name, node)
		others = slices.DeleteFunc(others, func(other *api.LocalVolume) bool { return other.NodeID == v.NodeID || len(other.Writers) == 0 })
		if len(others) > 0 {
			env.Notef("there is another copy on %s, and tasks that have it keep it; to send one here: ctl service home --accept --node %s SERVICE",
				nodesOf(others), display.ShellWord(node))
		}
		return nil
	})
	return command.WithoutOutput(cmd, "")
}
