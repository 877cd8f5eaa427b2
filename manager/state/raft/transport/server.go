package transport

import (
	"context"
	"errors"
	"fmt"
	"io"

	"google.golang.org/grpc"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/wire/codec"
)

// hintRemoved is the hint by which a removed member recognizes that it was removed. People never see it.
const hintRemoved = "empty its state folder to let the machine join again"

var errRemoved = errors.New("the sender was removed from the cluster")

// Server receives from all peers.
type Server struct {
	holdfast.UnimplementedRaftServer
	t     *Transport
	sizes codec.Sizes
}

// NewServer returns the receiving side of a transport.
func NewServer(t *Transport) *Server { return &Server{t: t} }

// check refuses a call that is for another member, or that comes from one that was removed.
func (s *Server) check(clusterID string, from, to uint64) error {
	cfg := s.t.cfg
	switch {
	case clusterID != cfg.ClusterID:
		return errkind.New(errkind.Invalid, "the message is for cluster %s, but this is cluster %s", clusterID, cfg.ClusterID)
	case cfg.IsRemoved(from): // before the next, since it may know this manager from before the cluster was restored
		return (&errkind.Error{
			Kind: errkind.Refused, Msg: errRemoved.Error(), Hint: hintRemoved, Err: errRemoved,
		}).On("member", fmt.Sprint(from))
	case to != cfg.RaftID:
		return errkind.New(errkind.Invalid, "the message is for member %d, but this is member %d", to, cfg.RaftID)
	case from == 0 || from == cfg.RaftID:
		return errkind.New(errkind.Invalid, "message from member %d to member %d", from, to)
	}
	return nil
}

// Messages implements holdfast.RaftServer.
func (s *Server) Messages(stream grpc.ClientStreamingServer[holdfast.Batch, holdfast.BatchEnd]) error {
	for {
		in := &incoming{sizes: &s.sizes}
		err := stream.RecvMsg(in)
		if errors.Is(err, io.EOF) {
			return stream.SendAndClose(&holdfast.BatchEnd{})
		}
		if err != nil {
			return err
		}
		b := &in.header
		// Members of an earlier incarnation count as removed, but must not be told so: it may be this one that has to stop.
		if own := s.t.cfg.Position().Incarnation; own != 0 && b.Incarnation != 0 && b.Incarnation != own {
			return errkind.New(errkind.Invalid,
				"the message is from incarnation %d of the cluster, but this manager is in incarnation %d", b.Incarnation, own)
		}
		if err := s.check(b.ClusterID, b.From, b.To); err != nil {
			return err
		}
		// Check this before raft sees entries in a format that this build cannot read.
		if err := s.t.cfg.CheckFormat(b.ClusterFormat); err != nil {
			s.t.node.Fail(err)
			return err
		}
		in.dropForwarded()
		if err := in.check(); err != nil {
			return err
		}
		s.t.noteSender(b)
		s.t.node.Receive(in.messages)
	}
}

// Hello implements holdfast.RaftServer.
func (s *Server) Hello(context.Context, *holdfast.HelloRequest) (*holdfast.HelloResponse, error) {
	c := s.t.cfg
	return &holdfast.HelloResponse{
		ClusterID: c.ClusterID, NodeID: c.NodeID, RaftID: c.RaftID, Format: c.Format, Version: c.Version,
	}, nil
}
