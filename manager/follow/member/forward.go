package member

import (
	"context"
	"errors"
	"io"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"holdfast/ca"
	"holdfast/errkind"
	"holdfast/internal/encoding/codec"
)

// With these, SwarmKit's managers name the caller whose call they pass on. They believe them from managers only.
const (
	keyForwarded = "forwarded_cert" // without it, the call would be the manager's own
	keyName      = "forwarded_cert_cn"
	keyRole      = "forwarded_cert_ou"
	keyCluster   = "forwarded_cert_org"
	keyAddr      = "remote_addr"
	keyRedirect  = "redirect" // a manager does not pass on what was passed on to it
)

// forwarder passes calls on to the swarm's leader. It is also the connection for this manager's own calls.
type forwarder struct {
	lead   *leadership
	roster *roster
	conns  *conns
}

var _ grpc.ClientConnInterface = (*forwarder)(nil)

func newForwarder(m *Member) *forwarder {
	return &forwarder{lead: m.lead, roster: m.roster, conns: &conns{creds: ca.OfDocker(m.keys.Client()), all: map[string]*grpc.ClientConn{}}}
}

// leader returns a connection to the leader, and a child of ctx that ends with the leadership.
func (f *forwarder) leader(ctx context.Context) (*grpc.ClientConn, context.Context, context.CancelFunc, error) {
	id, ctx, cancel, err := f.lead.with(ctx)
	if err != nil {
		return nil, nil, nil, err
	}
	addr := f.roster.addr(id)
	if addr == "" {
		cancel()
		return nil, nil, nil, errNoLeader()
	}
	conn, err := f.conns.to(addr)
	if err != nil {
		cancel()
		return nil, nil, nil, err
	}
	return conn, ctx, cancel, nil
}

// Invoke implements grpc.ClientConnInterface.
func (f *forwarder) Invoke(ctx context.Context, method string, request, reply any, opts ...grpc.CallOption) error {
	conn, led, cancel, err := f.leader(ctx)
	if err != nil {
		return errkind.Status(err).Err()
	}
	defer cancel()
	return cause(led, ctx, conn.Invoke(led, method, request, reply, opts...))
}

// NewStream implements grpc.ClientConnInterface. The stream ends with the leadership.
func (f *forwarder) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	conn, led, cancel, err := f.leader(ctx)
	if err != nil {
		return nil, errkind.Status(err).Err()
	}
	stream, err := conn.NewStream(led, desc, method, opts...)
	if err != nil {
		defer cancel()
		return nil, cause(led, ctx, err)
	}
	context.AfterFunc(stream.Context(), cancel)
	return stream, nil
}

// cause returns why a call ended, if it was not the caller: the leader has changed.
func cause(led, ctx context.Context, err error) error {
	if err != nil && led.Err() != nil && ctx.Err() == nil {
		return errkind.Status(context.Cause(led)).Err()
	}
	return err
}

// stream passes on a call of any kind, with its messages as they are.
func (f *forwarder) stream(who ca.Identity, in grpc.ServerStream) error {
	method, ok := grpc.MethodFromServerStream(in)
	if !ok {
		return errkind.New(errkind.Internal, "the call has no method")
	}
	if md, _ := metadata.FromIncomingContext(in.Context()); len(md.Get(keyRedirect)) > 0 {
		return errkind.New(errkind.NoLeader, "the call was forwarded to a follower, which is never the swarm's leader").
			WithHint("try again")
	}
	ctx, end := context.WithCancelCause(metadata.NewOutgoingContext(in.Context(), callerOf(in.Context(), who)))
	defer end(nil)
	conn, led, cancel, err := f.leader(ctx)
	if err != nil {
		return err
	}
	defer cancel()
	out, err := conn.NewStream(led, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, method)
	if err != nil {
		return cause(led, in.Context(), err)
	}
	go func() { // ends with the call
		if err := copyRequests(out, in); err != nil {
			end(err)
		}
	}()
	return cause(led, in.Context(), copyReplies(in, out))
}

func copyReplies(in grpc.ServerStream, out grpc.ClientStream) error {
	for {
		var m codec.Raw
		err := out.RecvMsg(&m)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = in.SendMsg(m)
		}
		if err != nil {
			return err
		}
	}
}

func copyRequests(out grpc.ClientStream, in grpc.ServerStream) error {
	for {
		var m codec.Raw
		err := in.RecvMsg(&m)
		if errors.Is(err, io.EOF) {
			return out.CloseSend()
		}
		if err != nil {
			return err
		}
		if err := out.SendMsg(m); err != nil {
			return nil //nolint:nilerr // RecvMsg returns the reason
		}
	}
}

// callerOf returns the metadata that name a caller. Nothing that the caller has sent is in it.
func callerOf(ctx context.Context, who ca.Identity) metadata.MD {
	md := metadata.Pairs(keyForwarded, "true", keyName, who.Name, keyCluster, who.Cluster)
	if who.Role != "" {
		md.Set(keyRole, string(who.Role))
	}
	if p, ok := peer.FromContext(ctx); ok {
		md.Set(keyAddr, p.Addr.String())
		md.Set(keyRedirect, p.Addr.String())
	}
	return md
}
