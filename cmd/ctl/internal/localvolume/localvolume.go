// Package localvolume asks a manager to list, save, load, remove or move local volumes, and shows how that goes. It also makes the
// calls that measure the disks of nodes, and prune their images.
//
//	calls := localvolume.Calls{Env: env, Client: c}
//	nodes, err := calls.List(ctx, &holdfast.ListLocalVolumes{})
//
// The manager carries out all steps, so an interrupted ctl has nothing to undo.
package localvolume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/pflag"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/wire/containers"
)

// Needs is the paragraph of help that all these commands have.
const Needs = `Only admins may do this, and only while exec is turned on. The nodes are reached through relays, with the limits of
"ctl service exec". On a node without tasks, the relay runs in the image of a service that has the volume, or in --image.`

// Calls makes the calls of one command.
type Calls struct {
	Env    *command.Env
	Client *client.Client
	// Image is for the nodes that have none. It may be nil.
	Image *api.ContainerSpec
}

// AddImageFlag adds --image, and returns the value for Calls.Image.
func AddImageFlag(fs *pflag.FlagSet) *api.ContainerSpec {
	spec := &api.ContainerSpec{}
	fs.StringVar(&spec.Image, "image", "", "run the relay in this `IMAGE` on a node without tasks; nothing in it is executed")
	return spec
}

// List returns the volumes of nodes, in the order of their names.
func (c Calls) List(ctx context.Context, r *holdfast.ListLocalVolumes) (nodes []*holdfast.NodeVolumes, _ error) {
	results, err := c.call(ctx, &holdfast.VolumeOperation{Operation: &holdfast.VolumeOperation_List{List: r}}, nil, io.Discard)
	byID := map[string]*holdfast.NodeVolumes{}
	for _, result := range results {
		if n := byID[result.Node.GetNodeID()]; n != nil { // a long list comes in parts
			n.Volumes = append(n.Volumes, result.Node.Volumes...)
		} else if result.Node != nil {
			byID[result.Node.NodeID], nodes = result.Node, append(nodes, result.Node)
		}
	}

	slices.SortFunc(nodes, func(a, b *holdfast.NodeVolumes) int { return cmp.Compare(a.Node+"/"+a.NodeID, b.Node+"/"+b.NodeID) })
	return nodes, err
}

// Save writes the archive of a volume.
func (c Calls) Save(ctx context.Context, r *holdfast.SaveLocalVolume, archive io.Writer) error {
	_, err := c.call(ctx, &holdfast.VolumeOperation{Operation: &holdfast.VolumeOperation_Save{Save: r}}, nil, archive)
	return err
}

// Load fills a volume from an archive.
func (c Calls) Load(ctx context.Context, v *holdfast.NodeVolume, archive io.Reader) error {
	_, err := c.call(ctx, &holdfast.VolumeOperation{Operation: &holdfast.VolumeOperation_Load{Load: v}}, archive, io.Discard)
	return err
}

// Remove deletes a volume.
func (c Calls) Remove(ctx context.Context, v *holdfast.NodeVolume) error {
	_, err := c.call(ctx, &holdfast.VolumeOperation{Operation: &holdfast.VolumeOperation_Remove{Remove: v}}, nil, io.Discard)
	return err
}

func (c Calls) move(ctx context.Context, r *holdfast.MoveService) (*holdfast.MovePlan, error) {
	results, err := c.call(ctx, &holdfast.VolumeOperation{Operation: &holdfast.VolumeOperation_Move{Move: r}}, nil, io.Discard)
	if err != nil {
		return nil, err
	}
	if len(results) == 0 || results[len(results)-1].Move == nil {
		return nil, errkind.New(errkind.Internal, "the manager did not send the result of the move")
	}
	return results[len(results)-1].Move, nil
}

// call carries out an operation. in may be nil.
func (c Calls) call(
	ctx context.Context, o *holdfast.VolumeOperation, in io.Reader, out io.Writer,
) (results []*holdfast.VolumeResult, _ error) {
	ctx, cancel := context.WithCancelCause(c.Env.WithoutDefaultTimeout(ctx))
	defer cancel(nil)
	shown := newProgress(c.Env)
	defer shown.clear()

	o.Image, o.PullOptions = c.Image.GetImage(), c.Image.GetPullOptions()
	begin := &holdfast.ContainerBegin{Operation: &holdfast.ContainerBegin_Volumes{Volumes: o}}
	s, err := containers.Open(ctx, c.Client.Containers(), begin, shown.note)
	if err != nil {
		return nil, explain(o, err)
	}

	unreadable := errors.New("could not read the archive")
	if in != nil {
		go func() {
			if err := s.SendArchive(in); err != nil {
				cancel(fmt.Errorf("%w: %w", unreadable, err))
			}
		}()
	}
	s.Observe = func(r *holdfast.ContainerResponse) {
		shown.show(r)
		if r.Result != nil {
			results = append(results, r.Result)
		}
	}

	_, err = s.Wait(out, io.Discard)
	if cause := context.Cause(ctx); err != nil && errors.Is(cause, unreadable) {
		return nil, cause
	}
	return results, explain(o, err)
}

// explain replaces the hints that are meant for commands in containers.
func explain(o *holdfast.VolumeOperation, err error) error {
	hint := "tasks that were stopped start again by themselves, on complete data; to see where that is: ctl volume ls --local"
	if o.GetSurvey() != nil || o.GetPrune() != nil {
		hint = "it is safe to run the command again"
	}
	if e, ok := errors.AsType[*errkind.Error](err); ok && (e.Hint == containers.HintLost || e.Kind == errkind.Canceled) {
		return e.WithHint("%s", hint)
	}
	return err
}
