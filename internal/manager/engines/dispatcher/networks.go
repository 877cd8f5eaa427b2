package dispatcher

import (
	"context"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules/allocator"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/errcode"
	"holdfast/manager/state/store"
)

// Networks implements api.ResourceAllocatorServer: it lets containers that are not tasks into networks, for docker run --network.
type Networks struct {
	api.UnimplementedResourceAllocatorServer
	Store Writer
}

// AttachNetwork implements api.ResourceAllocatorServer.
func (n *Networks) AttachNetwork(ctx context.Context, r *api.AttachNetworkRequest) (*api.AttachNetworkResponse, error) {
	var t *api.Task
	result, err := n.Store.Update(ctx, func(tx *store.Tx) error {
		network, err := attachable(tx, r.Config.GetTarget())
		if err != nil {
			return err
		}
		config := *r.Config
		config.Target = network.ID
		t = &api.Task{
			NodeID: call.CallerFrom(ctx).Name, DesiredState: api.TaskState_RUNNING,
			Status: api.TaskStatus{State: api.TaskState_ASSIGNED, Message: "attaches a container", Timestamp: store.Timestamp(tx.Now())},
			Spec: api.TaskSpec{
				Runtime:  &api.TaskSpec_Attachment{Attachment: &api.NetworkAttachmentSpec{ContainerID: r.ContainerID}},
				Networks: []*api.NetworkAttachmentConfig{&config},
			},
		}
		if err := allocator.New(tx).Attachment(t); err != nil {
			return err
		}
		t, err = store.Tasks.Create(tx, t)
		return err
	})
	if err != nil {
		return nil, err
	}
	if result.Replayed && len(result.IDs) > 0 { // the first request made the task
		return &api.AttachNetworkResponse{AttachmentID: result.IDs[0]}, nil
	}
	return &api.AttachNetworkResponse{AttachmentID: t.ID}, nil
}

// attachable returns the network with an ID or a name, if containers can be attached to it.
func attachable(tx store.ReadTx, target string) (*api.Network, error) {
	n := store.Networks.Get(tx, target)
	if n == nil {
		named, err := query.ByName(tx, store.Networks.AnyTable, target)
		if err != nil {
			return nil, err
		}
		n, _ = named.(*api.Network) // as the table says
	}
	if !n.Spec.Attachable {
		return nil, errcode.NotAttachable.New().On(store.Networks.Noun(), n.Spec.Annotations.Name).WithHint("create it with --attachable")
	}
	return n, nil
}

// DetachNetwork implements api.ResourceAllocatorServer.
func (n *Networks) DetachNetwork(ctx context.Context, r *api.DetachNetworkRequest) (*api.DetachNetworkResponse, error) {
	_, err := n.Store.Update(ctx, func(tx *store.Tx) error {
		t := store.Tasks.Get(tx, r.AttachmentID)
		switch {
		case t == nil:
			return errcode.NotFound.New().On(store.Tasks.Noun(), r.AttachmentID)
		case t.NodeID != call.CallerFrom(ctx).Name || t.Spec.GetAttachment() == nil:
			return errkind.New(errkind.NotAllowed, "belongs to another node").On(store.Tasks.Noun(), r.AttachmentID)
		}
		_, err := store.Tasks.Delete(tx, t.ID)
		return err
	})
	return &api.DetachNetworkResponse{}, err
}
