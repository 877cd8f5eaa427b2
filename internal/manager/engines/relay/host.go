package relay

import (
	"context"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/engines/dispatcher"
	"holdfast/internal/manager/engines/relay/tunnel"
	"holdfast/manager/state/store"
)

// Host implements holdfast.RelaysServer. Only the manager that has an engine's session can assign it a task. But the relay can connect to
// any manager, so its data need not pass through two.
type Host struct {
	holdfast.UnimplementedRelaysServer
	Pool *Pool
}

// HostRelay implements holdfast.RelaysServer. The first status says that the relay is assigned.
func (h Host) HostRelay(r *holdfast.RelayLaunch, stream holdfast.Relays_HostRelayServer) error {
	if len(r.Ticket) != len(tunnel.Secret{}) {
		return errkind.Field("ticket", "has the wrong length")
	}
	tx := h.Pool.cfg.Root()
	if store.Clusters.Get(tx, h.Pool.cfg.ClusterID).GetSpec().DisableExec {
		return errkind.New(errkind.NotAllowed, "relays are turned off in this cluster")
	}
	node := store.Nodes.Get(tx, r.NodeID)
	if node == nil {
		return errkind.New(errkind.NotFound, "was removed")
	}

	guest, err := h.Pool.assignHere(launch{
		node: node, taskID: r.TaskID, image: image{r.Image, r.PullOptions}, managers: r.Managers, ticket: tunnel.Secret(r.Ticket),
		volumes: r.Volumes,
	})
	if err != nil {
		return err
	}
	defer guest.Remove()

	for status := (&api.TaskStatus{State: api.TaskState_ASSIGNED}); ; {
		if err := stream.Send(status); err != nil {
			return err
		}
		select {
		case status = <-guest.Reports:
		case <-guest.SessionEnded:
			return nil
		case <-stream.Context().Done():
			return nil
		}
	}
}

// assign gives a relay to its engine, through whichever manager has that engine's session.
func (p *Pool) assign(ctx context.Context, l launch) (*dispatcher.Guest, error) {
	other, err := p.cfg.HostOf(ctx, l.node.ID)
	if err != nil {
		return nil, err
	}
	if other == nil {
		return p.assignHere(l)
	}
	return assignAt(ctx, other, l)
}

func (p *Pool) assignHere(l launch) (*dispatcher.Guest, error) {
	architecture, err := architectureOf(l.node)
	if err != nil {
		return nil, err
	}
	if l.program, err = p.program(architecture); err != nil {
		return nil, err
	}
	l.root = store.Clusters.Get(p.cfg.Root(), p.cfg.ClusterID).GetRootCA().CACert
	return p.cfg.Assign(l.node.ID, l.assignment())
}

func assignAt(ctx context.Context, other holdfast.RelaysClient, l launch) (*dispatcher.Guest, error) {
	ctx, remove := context.WithCancel(ctx)
	stream, err := other.HostRelay(ctx, &holdfast.RelayLaunch{
		NodeID: l.node.ID, TaskID: l.taskID, Image: l.image.reference, PullOptions: l.image.pullOptions, Managers: l.managers,
		Ticket: l.ticket[:], Volumes: l.volumes,
	})
	if err == nil {
		_, err = stream.Recv()
	}
	if err != nil {
		remove()
		return nil, errkind.New(errkind.Refused, "the manager to which it is connected cannot start the relay: %v", errkind.FromStatus(err)).
			WithHint("check that all managers run, and have this version: ctl member ls")
	}

	reports, ended := make(chan *api.TaskStatus, 1), make(chan struct{})
	go func() {
		defer close(ended)
		for status, err := stream.Recv(); err == nil; status, err = stream.Recv() {
			select {
			case <-reports: // only the newest one counts
			default:
			}
			reports <- status
		}
	}()
	return &dispatcher.Guest{Reports: reports, SessionEnded: ended, Remove: remove}, nil
}
