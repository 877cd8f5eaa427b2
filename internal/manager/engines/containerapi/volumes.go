package containerapi

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"strings"

	"holdfast/api/holdfast"
	"holdfast/internal/wire/containers"
	"holdfast/manager/state/store"
)

// maxListing bounds an engine's list of volumes or containers.
const maxListing = 64 << 20

// Caller is the caller's end of a call, for an operation on volumes. Several goroutines may send.
type Caller interface {
	Send(*holdfast.ContainerResponse) error
	// SendOutput sends an archive.
	SendOutput(io.Reader) error
	// Input returns the caller's archive, which ends with io.EOF only if it is complete.
	Input() io.ReadCloser
}

type volumeCaller struct{ *stream }

func (c volumeCaller) Send(r *holdfast.ContainerResponse) error { return c.send(r) }
func (c volumeCaller) SendOutput(r io.Reader) error             { return c.sendOutput(containers.InChunks(r)) }
func (c volumeCaller) Input() io.ReadCloser                     { return c.input() }

// onVolumes serves an operation on volumes. It is never forwarded, since it may need several nodes.
func (s *Server) onVolumes(ctx context.Context, peer *stream, b *holdfast.ContainerBegin) error {
	tx, err := s.read(ctx)
	if err != nil {
		return err
	}

	e := s.newEntry(ctx, b, nil)
	e.subject = describeVolumes(tx, b.GetVolumes())
	if err := cmp.Or(e.invalid, s.checkAllowed()); err != nil {
		e.end(err)
		return err
	}

	go s.supervise(ctx, peer)
	return e.during(func() error { return s.cfg.Volumes(ctx, b.GetVolumes(), volumeCaller{peer}) })
}

// describeVolumes returns an operation as the audit log shows it.
func describeVolumes(tx store.ReadTx, o *holdfast.VolumeOperation) []slog.Attr {
	on := func(operation string, v *holdfast.NodeVolume) []slog.Attr {
		return []slog.Attr{slog.String("operation", operation), slog.String("volume", v.Name), slog.String("node", nodeName(tx, v.NodeID))}
	}

	switch move := o.GetMove(); {
	case o.GetSave() != nil:
		return append(on("save volume", &o.GetSave().Volume), slog.Bool("stop", o.GetSave().Stop), slog.Bool("live", o.GetSave().Live))
	case o.GetLoad() != nil:
		return on("load volume", o.GetLoad())
	case o.GetRemove() != nil:
		return on("remove volume", o.GetRemove())
	case o.GetSurvey() != nil:
		return []slog.Attr{slog.String("operation", "survey disks")}
	case o.GetPrune() != nil:
		return describePrune(tx, o.GetPrune())
	case move != nil:
		service := move.ServiceID
		if s := store.Services.Get(tx, service); s != nil {
			service = s.Spec.Annotations.Name
		}
		return []slog.Attr{
			slog.String("operation", "move service"), slog.String("service", service), slog.Uint64("slot", move.Slot),
			slog.String("node", nodeName(tx, move.Node)), slog.Bool("dry_run", move.DryRun),
		}
	}
	return []slog.Attr{slog.String("operation", "list volumes")}
}

func describePrune(tx store.ReadTx, r *holdfast.PruneImages) []slog.Attr {
	var nodes []string
	images := 0
	for _, n := range r.Nodes {
		nodes = append(nodes, nodeName(tx, n.GetNodeID()))
		images += len(n.GetImages())
	}
	return []slog.Attr{
		slog.String("operation", "prune images"), slog.String("node", strings.Join(nodes, ",")), slog.Int("images", images),
		slog.Int64("older_than_seconds", r.Rule.OlderThan.GetSeconds()), slog.Bool("local_images", r.Rule.LocalImages),
	}
}

// Ask makes a request without a body to an engine, and decodes the answer unless that is nil.
func Ask(ctx context.Context, transport http.RoundTripper, method, path string, query url.Values, answer any) error {
	e := engine{transport: transport}
	reply, err := e.do(e.request(ctx, method, path, query))
	if err != nil {
		return err
	}
	defer reply.Body.Close()

	data, err := io.ReadAll(io.LimitReader(reply.Body, maxListing))
	if err != nil || answer == nil {
		return broken(err)
	}
	if err := json.Unmarshal(data, answer); err != nil {
		return errAnswer(err)
	}
	return nil
}
