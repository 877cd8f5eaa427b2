package client

import (
	"context"
	"io"
	"slices"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/wire"
)

// conn is the connection that the generated clients use. It does the retries that the package comment describes.
type conn struct{ c *Client }

var _ grpc.ClientConnInterface = conn{}

// Invoke makes one unary call, with retries.
func (c conn) Invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	call := newCall(c.c, isWrite(method), RequestID(ctx))
	call.request = args
	call.impatient = len(c.c.endpoints) > 1
	if previewsWrite := method == holdfast.Stacks_Compare_FullMethodName; call.write || previewsWrite {
		if err := c.c.checkFormat(ctx, args); err != nil {
			return err
		}
	}
	return call.run(ctx, func(ctx context.Context, e *endpoint) error {
		if onWrite := c.c.opts.OnWrite; onWrite != nil && call.write {
			onWrite(call.requestID, method, e.name)
		}
		if r, ok := reply.(interface{ Reset() }); ok {
			r.Reset() // a failed attempt may have left fields set
		}
		alone := func() error { return c.c.invoke(call.withHeaders(ctx), e.conn, method, args, reply, opts...) }
		// A retry is always sent alone: the request may be the reason why the managers were lost that had it.
		if call.failures > 0 || slices.ContainsFunc(opts, matters) {
			return alone()
		}
		return e.gather(ctx, call, method, reply, alone)
	})
}

// gather makes the first attempt of a call, together with other calls if it can. alone makes it in a call of its own.
func (e *endpoint) gather(ctx context.Context, l *call, method string, reply any, alone func() error) error {
	read, isRead := l.request.(*holdfast.ReadRequest)
	if results, ok := reply.(*holdfast.ReadResponse); ok && isRead && method == holdfast.Objects_Read_FullMethodName {
		return e.read(ctx, read, results, alone)
	}

	into, ok := reply.(unmarshaler)
	if !ok || !l.write || !wire.SentTogether(method) {
		return alone()
	}
	if method == api.Control_UpdateCluster_FullMethodName { // only a call of its own waits until engines have a new unlock key
		return alone()
	}
	writes := e.writes
	if sender := wire.SenderOf(ctx); sender != nil {
		writes = e.senders.enter(sender, writes)
		defer e.senders.leave(sender)
	}
	return writes.do(ctx, l, method, into, alone)
}

// invoke makes one unary call on a connection, and reads the trailer of the reply.
func (c *Client) invoke(ctx context.Context, on *grpc.ClientConn, method string, args, reply any, opts ...grpc.CallOption) error {
	var trailer metadata.MD
	err := on.Invoke(ctx, method, args, reply, append(slices.Clip(opts), grpc.Trailer(&trailer))...)
	if other := c.readTrailer(trailer); err == nil {
		err = other
	}
	return err
}

// matters reports whether an option changes a call. Generated clients always pass StaticMethod, which does not.
func matters(o grpc.CallOption) bool {
	_, static := o.(grpc.StaticMethodCallOption)
	return !static
}

// NewStream opens a stream at the first endpoint that can be reached. It does not reopen a
// stream that breaks, since only the caller knows how much of it was received.
func (c conn) NewStream(
	ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption,
) (grpc.ClientStream, error) {
	var s grpc.ClientStream
	call := newCall(c.c, isWrite(method), RequestID(ctx))
	err := call.run(ctx, func(ctx context.Context, e *endpoint) error {
		var err error
		lane, release := e.lanes.take()
		s, err = lane.conn.NewStream(call.withHeaders(ctx), desc, method, append(slices.Clip(opts), grpc.OnFinish(func(error) { release() }))...)
		if err != nil {
			release()
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return stream{s, c.c}, nil
}

// stream converts the errors of a stream to *errkind.Error.
type stream struct {
	grpc.ClientStream
	c *Client
}

func (s stream) SendMsg(m any) error { return streamError(s.ClientStream.SendMsg(m)) }

func (s stream) RecvMsg(m any) error {
	err := s.ClientStream.RecvMsg(m)
	if err != nil {
		if other := s.c.readTrailer(s.Trailer()); other != nil {
			return other
		}
	}
	return streamError(err)
}

func streamError(err error) error {
	if err == io.EOF { //nolint:errorlint // gRPC returns it bare, and callers compare it bare
		return err
	}
	return errkind.FromStatus(err)
}

// isWrite reports whether a method may change anything. Every method that is not known to only
// read counts as a write.
func isWrite(method string) bool {
	name := method[strings.LastIndexByte(method, '/')+1:]
	switch name {
	case "Unlock", "UpdateMember", "LogLevel": // they change one manager, and not the cluster
		return false
	case "Open": // a stream is never repeated
		return false
	case "Renew": // it is safe to repeat
		return false
	case "Status", "Members", "Check", "Watch", "Scan", "Read", "History", "Diff", "Compare", "SubscribeLogs":
		return false
	}
	return !strings.HasPrefix(name, "Get") && !strings.HasPrefix(name, "List")
}

// learnRevision asks a manager for the current revision, once per client. Otherwise the first
// request ID would start with revision 0, and the cluster would refuse it as too old.
func (c *Client) learnRevision(ctx context.Context, e *endpoint) error {
	if c.seen.Load() != 0 || c.asked.Load() {
		return nil
	}
	var trailer metadata.MD
	ctx = metadata.AppendToOutgoingContext(ctx, wire.Read, wire.Freshness{Mode: wire.Local}.String())
	err := e.conn.Invoke(ctx, api.Health_Check_FullMethodName,
		&api.HealthCheckRequest{}, &api.HealthCheckResponse{}, grpc.Trailer(&trailer))
	if other := c.readTrailer(trailer); other != nil {
		return other
	}
	if isUnavailable(err) || errkind.Is(errkind.FromStatus(err), errkind.NoLeader) {
		return err // another manager may answer
	}
	c.asked.Store(true) // also if the manager refused: asking again would not help
	return nil
}
