package node

import (
	"context"
	"time"

	"github.com/gogo/protobuf/types"
	"github.com/spf13/pflag"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/localvolume"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/duration"
	"holdfast/internal/model/kinds"
)

const defaultPruneAge = 7 * 24 * time.Hour

// diskNeeds ends the help of df and prune.
const diskNeeds = `If a node does not answer, the command continues with the others, and then names that node and fails.

Only admins may do this, and only while exec is turned on. The nodes are reached through relays, with the limits of
"ctl service exec". A node without tasks may need --image.`

// diskOptions are the flags that df and prune share.
type diskOptions struct {
	olderThan   time.Duration
	localImages bool
	image       *api.ContainerSpec
}

func (o *diskOptions) addFlags(fs *pflag.FlagSet) {
	duration.Var(fs, &o.olderThan, "older-than", defaultPruneAge, "include only the images that came to their node longer ago than this")
	fs.BoolVar(&o.localImages, "local-images", false, "include the images that came from no registry, although each may be the only copy")
	o.image = localvolume.AddImageFlag(fs)
}

func (o *diskOptions) rule() holdfast.PruneRule {
	return holdfast.PruneRule{OlderThan: types.DurationProto(o.olderThan), LocalImages: o.localImages}
}

func (o *diskOptions) calls(env *command.Env, c *client.Client) localvolume.Calls {
	return localvolume.Calls{Env: env, Client: c, Image: o.image}
}

// survey asks the nodes with some names, or all engines.
func (o *diskOptions) survey(ctx context.Context, calls localvolume.Calls, names []string, sizes bool) ([]*holdfast.NodeDisk, error) {
	if o.olderThan < 0 {
		return nil, cli.Usagef("--older-than must not be negative")
	}

	r := &holdfast.SurveyDisks{Rule: o.rule(), Sizes: sizes}
	for _, name := range names {
		n, err := command.ResolveOrSelf(ctx, calls.Client, kinds.Node(), name, api.NodeRole_WORKER)
		if err != nil {
			return nil, err
		}
		r.NodeIDs = append(r.NodeIDs, n.GetID())
	}
	return calls.Survey(ctx, r)
}

// noteLeftOut says how many unused images stay for a reason that the user may not expect.
func noteLeftOut(env *command.Env, disks []*holdfast.NodeDisk) {
	var local, undated uint32
	for _, d := range disks {
		local += d.Local
		undated += d.Undated
	}

	if local > 0 {
		env.Notef("left out %s that may exist in no registry; to include such images, add --local-images", display.Count(local, "unused image"))
	}
	if undated > 0 {
		env.Notef("left out %s whose time of arrival is unknown", display.Count(undated, "unused image"))
	}
}

// failuresOf returns the errors of the nodes that have not answered or finished, or nil.
func failuresOf(disks []*holdfast.NodeDisk) error {
	var all cli.Errors
	for _, d := range disks {
		if d.Error != "" {
			all = append(all, &errkind.Error{Kind: errkind.UnknownOutcome, Msg: d.Error, Hint: d.Hint})
		}
	}
	if len(all) == 0 {
		return nil
	}
	return all
}

// freedBy returns the number of the selected images on some nodes, and the bytes that their removal frees.
func freedBy(disks ...*holdfast.NodeDisk) (sum diskUsage) {
	for _, d := range disks {
		for _, i := range d.Selected {
			sum.Count++
			sum.Size += i.Frees
		}
	}
	return sum
}
