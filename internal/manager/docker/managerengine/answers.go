package managerengine

import (
	"context"
	"strconv"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/model/errcode"
)

// maxAnswer is the size of a message from an engine. It never leads, so it sends no entries.
const maxAnswer = 1 << 10

// ProcessRaftMessage implements api.RaftServer.
func (f *Feeder) ProcessRaftMessage(ctx context.Context, r *api.ProcessRaftMessageRequest) (*api.ProcessRaftMessageResponse, error) {
	return &api.ProcessRaftMessageResponse{}, f.receive(call.CallerFrom(ctx), r.Message)
}

// StreamRaftMessage implements api.RaftServer.
func (f *Feeder) StreamRaftMessage(s grpc.ClientStreamingServer[api.StreamRaftMessageRequest, api.StreamRaftMessageResponse]) error {
	r, err := s.Recv()
	if err == nil {
		err = f.receive(call.CallerFrom(s.Context()), r.Message)
	}
	if err != nil {
		return err
	}
	return s.SendAndClose(&api.StreamRaftMessageResponse{})
}

// receive passes a message to the engine's feed. No manager ever votes for it.
func (f *Feeder) receive(from call.Caller, data []byte) error {
	if from.Role != call.ManagerEngine {
		return status.Error(codes.NotFound, "raft: member was removed from the cluster") // engines compare the whole text
	}
	m := &pb.Message{}
	if len(data) > maxAnswer || proto.Unmarshal(data, m) != nil {
		return errkind.Field("message", "is not a valid Raft response from a manager engine")
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if r := f.running[from.Name]; r != nil && r.RaftID == m.GetFrom() {
		r.heardFrom.Store(&from.Addr)
		r.box.put(m)
	}
	return nil
}

// ResolveAddress implements api.RaftServer. An engine asks for the address of a leader that it does not know.
func (f *Feeder) ResolveAddress(_ context.Context, r *api.ResolveAddressRequest) (*api.ResolveAddressResponse, error) {
	p, ok := f.Store.Applied().Peer(r.RaftID)
	if !ok {
		return nil, errcode.NotFound.New().On("member", strconv.FormatUint(r.RaftID, 10))
	}
	return &api.ResolveAddressResponse{Addr: p.Addr}, nil
}
