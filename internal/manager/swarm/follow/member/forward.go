package member

import (
	"context"

	"google.golang.org/grpc"

	"holdfast/errkind"
)

// forwarder is a connection to whichever manager leads the swarm.
type forwarder struct {
	lead   *leadership
	roster *roster
	conns  *conns
}

var _ grpc.ClientConnInterface = (*forwarder)(nil)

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
func (f *forwarder) NewStream(
	ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption,
) (grpc.ClientStream, error) {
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
