package localvolumes

import (
	"archive/tar"
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"net/url"
	"path"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/engines/prune"
	"holdfast/internal/model/errcode"
	"holdfast/manager/state/store"
)

// survey reports what the disks of some nodes hold, and which images a prune would remove.
func (o *operation) survey(ctx context.Context, r *holdfast.SurveyDisks) error {
	return o.onDisks(ctx, r.NodeIDs, r.Rule, r.Sizes, func(_ context.Context, s *prune.Survey, d *holdfast.NodeDisk) error {
		s.Describe(d)
		return nil
	})
}

// prune removes the images that the caller has confirmed.
func (o *operation) prune(ctx context.Context, r *holdfast.PruneImages) error {
	confirmed := map[string][]*holdfast.NodeImage{}
	for _, n := range r.Nodes {
		confirmed[n.GetNodeID()] = append(confirmed[n.GetNodeID()], n.GetImages()...)
	}
	if len(confirmed) == 0 {
		return errcode.Empty.At("begin.volumes.prune.nodes")
	}

	remove := func(ctx context.Context, s *prune.Survey, d *holdfast.NodeDisk) error {
		return s.Remove(ctx, confirmed[d.NodeID], o.read, d)
	}
	return o.onDisks(ctx, slices.Collect(maps.Keys(confirmed)), r.Rule, false, remove)
}

// diskStep turns the survey of a node into its result.
type diskStep func(context.Context, *prune.Survey, *holdfast.NodeDisk) error

// onDisks surveys some nodes, or all engines, and reports one result for each. The failure of a node is part of its result.
func (o *operation) onDisks(ctx context.Context, nodeIDs []string, rule holdfast.PruneRule, sizes bool, then diskStep) error {
	tx, err := o.read(ctx)
	if err != nil {
		return err
	}
	policy, err := prune.NewPolicy(tx, rule, o.request.Image)
	if err != nil {
		return err
	}
	nodes, err := nodesToList(tx, nodeIDs)
	if err != nil {
		return err
	}
	nodes = slices.DeleteFunc(nodes, func(n *api.SlotHome) bool { return store.Nodes.Version(tx, n.NodeID) == 0 })

	return o.onEach(ctx, nodes, func(ctx context.Context, n *api.SlotHome) error {
		ctx, cancel := context.WithCancel(ctx) // releases the relay
		defer cancel()

		d := &holdfast.NodeDisk{NodeID: n.NodeID, Node: cmp.Or(n.Hostname, n.NodeID)}
		s, err := o.surveyNode(ctx, tx, policy, sizes, d)
		if err == nil {
			err = then(ctx, s, d)
		}
		if err != nil {
			d.Error = errkind.Naming(err, store.Nodes.Noun(), d.Node).Error()
		}
		if e, ok := errors.AsType[*errkind.Error](err); ok {
			d.Hint = e.Hint
		}
		return o.report(&holdfast.VolumeResult{Disk: d})
	})
}

// surveyNode judges the images of a node. With sizes, it also fills in the sums of the result.
func (o *operation) surveyNode(
	ctx context.Context, tx store.ReadTx, policy *prune.Policy, sizes bool, d *holdfast.NodeDisk,
) (*prune.Survey, error) {
	h, err := o.reach(ctx, ctx, tx, d.NodeID)
	if err != nil {
		return nil, err
	}

	types := []string{"image"}
	if sizes {
		types = append(types, "container", "volume")
	}
	used, err := h.measure(ctx, types...)
	if err != nil {
		return nil, err
	}
	if sizes {
		used.describe(d)
	}
	return policy.Survey(ctx, imageHost{o, h}, used.ImageUsage.Items)
}

// imageHost implements prune.Engine.
type imageHost struct {
	o *operation
	h *host
}

func (e imageHost) Ask(ctx context.Context, method, path string, query url.Values, answer any) error {
	return e.h.ask(ctx, method, path, query, answer)
}

func (e imageHost) Warn(text string) { e.o.notice("warning: node %s: %s", e.h.name, text) }

func (e imageHost) ListFiles(ctx context.Context, dir string, found func(name string, written time.Time)) error {
	ctx, cancel := context.WithTimeout(ctx, sizesTimeout)
	defer cancel()
	m, err := e.o.mount(ctx, ctx, e.h, []*api.Mount{{Type: api.Mount_BIND, Source: dir, Readonly: true}})
	if err != nil {
		return err
	}
	archive, err := m.pack(ctx, 0, true)
	if err != nil {
		return err
	}
	defer archive.close()

	for files := tar.NewReader(archive); ; {
		file, err := files.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		found(path.Base(file.Name), file.ModTime)
	}
}
