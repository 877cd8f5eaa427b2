package node

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/holds"
)

// nodeUsage is a row of "ctl node df".
type nodeUsage struct {
	Node       string    `json:"node"`
	NodeID     string    `json:"nodeId"`
	Images     diskUsage `json:"images"`
	Containers diskUsage `json:"containers"`
	Volumes    diskUsage `json:"volumes"`
	Prunable   diskUsage `json:"prunable"`
}

type diskUsage struct {
	Count int   `json:"count"`
	Size  int64 `json:"size"`
}

func usageOf(u *holdfast.DiskUsage) diskUsage {
	return diskUsage{Count: int(u.GetCount()), Size: u.GetBytes()}
}

func (u diskUsage) cell() string { return fmt.Sprintf("%s (%d)", display.Size(u.Size), u.Count) }

func newDf(env *command.Env) *cobra.Command {
	o := &diskOptions{}
	cmd := &cobra.Command{
		Use:   "df [flags] [HOSTNAME|ID…]",
		Short: "Show the disk space that images, containers and volumes use",
		Long: `Show the size and the number of the images, containers and local volumes on the given nodes, or on all nodes.
PRUNABLE is about what "ctl node prune" would free with the same flags.

A layer that several images share counts once. A container counts with the files that it has written, but without its
log. The engines read all directories of containers and volumes for this, which can take minutes.

` + diskNeeds,
		Example: "  ctl node df\n  ctl node df --older-than 1d worker-1",
		Args:    usage.MinArgs(0),
		RunE: env.Run(func(ctx context.Context, c *client.Client, names []string) error {
			return runDf(ctx, env, c, o, names)
		}),
	}
	o.addFlags(cmd.Flags())
	return cmd
}

func runDf(ctx context.Context, env *command.Env, c *client.Client, o *diskOptions, names []string) error {
	disks, err := o.survey(ctx, o.calls(env, c), names, true)
	if err != nil {
		return err
	}

	var rows []*nodeUsage
	for _, d := range disks {
		if d.Error == "" {
			rows = append(rows, &nodeUsage{
				Node: d.Node, NodeID: d.NodeID,
				Images: usageOf(d.Images), Containers: usageOf(d.Containers), Volumes: usageOf(d.Volumes), Prunable: freedBy(d),
			})
		}
	}
	if err := cli.PrintList(env.Printer(), usageView(), rows); err != nil {
		return err
	}

	noteLeftOut(env, disks)
	return failuresOf(disks)
}

func usageView() cli.View[*nodeUsage] {
	name := func(u *nodeUsage) string { return u.Node }
	whole := cli.Fit{Whole: true}
	return cli.View[*nodeUsage]{ID: func(u *nodeUsage) string { return u.NodeID }, Name: name, Columns: []cli.Column[*nodeUsage]{
		{Title: "NODE", Holds: holds.Name, Value: name},
		{Title: "IMAGES", Value: func(u *nodeUsage) string { return u.Images.cell() }, Fit: whole},
		{Title: "CONTAINERS", Value: func(u *nodeUsage) string { return u.Containers.cell() }, Fit: whole},
		{Title: "VOLUMES", Value: func(u *nodeUsage) string { return u.Volumes.cell() }, Fit: whole},
		{Title: "PRUNABLE", Value: func(u *nodeUsage) string { return u.Prunable.cell() }, Fit: whole},
	}}
}
