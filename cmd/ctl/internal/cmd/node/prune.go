package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/holds"
)

const askPrune = "remove-images"

type pruneOptions struct {
	diskOptions
	dryRun bool
}

func newPrune(env *command.Env) *cobra.Command {
	o := &pruneOptions{}
	cmd := &cobra.Command{
		Use:   "prune [flags] [HOSTNAME|ID…]",
		Short: "Remove the images that no container, service or rollback needs",
		Long: `Remove old images from the given nodes, or from all nodes. Unlike "docker image prune", this spares the images of all
services, even stopped ones, and of the versions and releases that a rollback or a restore can reach. It never removes
a container or a volume.

The command lists the images, and asks. Each is checked again just before its removal, and stays if it is needed by then.
With -o json or -q, the output has the images that were removed.

` + diskNeeds,
		Example: "  ctl node prune --dry-run\n  ctl node prune --yes --older-than 30d worker-1",
		Args:    usage.MinArgs(0),
		RunE: env.Run(func(ctx context.Context, c *client.Client, names []string) error {
			return runPrune(ctx, env, c, o, names)
		}),
	}
	o.addFlags(cmd.Flags())
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "only list the images that would be removed")
	env.AddYes(cmd.Flags(), askPrune)
	env.AddNoTrunc(cmd.Flags())
	return cmd
}

func runPrune(ctx context.Context, env *command.Env, c *client.Client, o *pruneOptions, names []string) error {
	calls := o.calls(env, c)
	surveyed, err := o.survey(ctx, calls, names, false)
	if err != nil {
		return err
	}
	if o.dryRun || freedBy(surveyed...).Count == 0 {
		return showPlan(env, surveyed)
	}

	ctx, cancel, err := confirmPrune(ctx, env, surveyed)
	defer cancel()
	if err != nil {
		return err
	}

	pruned, err := calls.Prune(ctx, o.rule(), surveyed)
	return cmp.Or(showPruned(env, pruned, err == nil), err, failuresOf(slices.Concat(surveyed, pruned)))
}

// showPlan ends a command that removes nothing.
func showPlan(env *command.Env, surveyed []*holdfast.NodeDisk) error {
	plan := freedBy(surveyed...)
	if plan.Count > 0 || !env.HumanOutput() {
		if err := printImages(env, surveyed); err != nil {
			return err
		}
	}
	noteLeftOut(env, surveyed)

	failures := failuresOf(surveyed)
	if plan.Count > 0 {
		env.Donef("Would remove %s, and free about %s.", display.Count(plan.Count, "image"), display.Size(plan.Size))
	} else if failures == nil {
		env.Donef("There is no image to remove.")
	}
	return failures
}

// confirmPrune lists the selected images, and asks. It returns what Env.Agree does.
func confirmPrune(ctx context.Context, env *command.Env, surveyed []*holdfast.NodeDisk) (context.Context, context.CancelFunc, error) {
	// A program gets only the images that were really removed.
	var err error
	if env.HumanOutput() {
		err = printImages(env, surveyed)
	} else if !env.IsAnswered(askPrune) {
		err = printImages(env.OnStandardError(), surveyed)
	}
	if err != nil {
		return ctx, func() {}, err
	}
	noteLeftOut(env, surveyed)

	plan := freedBy(surveyed...)
	what := fmt.Sprintf("%s, and free about %s", display.Count(plan.Count, "image"), display.Size(plan.Size))
	return env.Agree(ctx, command.Question{
		Name: askPrune, Causes: []string{"this would remove " + what}, IsShown: true, Prompt: "Remove " + what + "?",
	})
}

// showPruned says what has become of the images. Unless isComplete, nodes without a result may have removed more.
func showPruned(env *command.Env, pruned []*holdfast.NodeDisk, isComplete bool) error {
	if !env.HumanOutput() {
		if err := printImages(env, pruned); err != nil {
			return err
		}
	}

	for _, d := range pruned {
		for _, k := range d.Kept {
			name := cmp.Or(briefNames(k.Image.GetNames()), shortImageID(k.Image.GetID()))
			env.Notef("the image %s stays on node %s: %s", name, d.Node, k.Reason)
		}
	}
	if freed := freedBy(pruned...); isComplete {
		env.Donef("Removed %s, and freed about %s.", display.Count(freed.Count, "image"), display.Size(freed.Size))
	}
	return nil
}

// prunedImage is a row of "ctl node prune".
type prunedImage struct {
	Node   string   `json:"node"`
	NodeID string   `json:"nodeId"`
	ID     string   `json:"id"`
	Names  []string `json:"names"`
	// Size includes the layers that the image shares.
	Size      int64  `json:"size"`
	ArrivedAt string `json:"arrivedAt"`
	// Local is true unless the image is known to come from a registry.
	Local bool `json:"local"`

	age string
}

func printImages(env *command.Env, disks []*holdfast.NodeDisk) error {
	var rows []*prunedImage
	for _, d := range disks {
		for _, i := range d.Selected {
			rows = append(rows, &prunedImage{
				Node: d.Node, NodeID: d.NodeID, ID: i.ID, Names: append([]string{}, i.Names...), Size: i.Bytes,
				ArrivedAt: display.Time(i.ArrivedAt), Local: i.Local, age: display.Age(i.ArrivedAt, env.Clock()),
			})
		}
	}
	return cli.PrintList(env.Printer(), imageView(), rows)
}

func imageView() cli.View[*prunedImage] {
	return cli.View[*prunedImage]{
		ID:   func(i *prunedImage) string { return i.ID },
		Name: func(i *prunedImage) string { return cmp.Or(i.Names...) },
		Columns: []cli.Column[*prunedImage]{
			{Title: "NODE", Holds: holds.Name, Value: func(i *prunedImage) string { return i.Node }},
			{
				Title: "IMAGE", Holds: holds.Image, Fit: cli.Fit{Whole: true},
				Value: func(i *prunedImage) string { return cmp.Or(strings.Join(i.Names, ","), i.ID) },
				Brief: func(i *prunedImage) string { return cmp.Or(briefNames(i.Names), shortImageID(i.ID)) },
			},
			{Title: "SIZE", Value: func(i *prunedImage) string { return display.Size(i.Size) }},
			{Title: "ARRIVED", Value: func(i *prunedImage) string { return i.age + " ago" }},
			{Title: "ORIGIN", Value: func(i *prunedImage) string {
				if i.Local {
					return "local"
				}
				return "registry"
			}},
		},
	}
}

// briefNames returns the tags of an image, or else the beginning of its first digest.
func briefNames(names []string) string {
	tags := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return strings.Contains(name, "@") })
	return cmp.Or(strings.Join(tags, ", "), display.ShortImage(cmp.Or(names...)))
}

// shortImageID returns an ID as docker images shows it.
func shortImageID(id string) string { return fmt.Sprintf("%.12s", strings.TrimPrefix(id, "sha256:")) }
