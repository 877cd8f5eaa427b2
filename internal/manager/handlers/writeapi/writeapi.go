// Package writeapi serves the Writes service: several writes in one call. They run one after another, and then wait for their
// outcomes together, without a goroutine for each.
package writeapi

import (
	"context"
	"fmt"
	"strconv"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/manager/server/receive"
	"holdfast/internal/wire"
	"holdfast/internal/wire/codec"
	"holdfast/manager/state/store"
)

// maxReplies limits the length of all replies of a call.
const maxReplies = 32 << 20

// Store waits for the outcomes.
type Store interface {
	Settle(ctx context.Context, queued []*store.Queued) []error
}

// Server serves the Writes service.
type Server struct {
	holdfast.UnimplementedWritesServer
	store   Store
	calls   *call.Interceptor
	methods map[string]method
	sizes   codec.Sizes
}

// method is a method of another service.
type method struct {
	service any
	handle  grpc.MethodHandler
}

// New returns a server without services.
func New(s Store, calls *call.Interceptor) *Server {
	return &Server{store: s, calls: calls, methods: map[string]method{}, sizes: codec.Sizes{Text: true}}
}

// RegisterService implements grpc.ServiceRegistrar. Writes to the service are accepted, as far as they can be sent together.
func (s *Server) RegisterService(desc *grpc.ServiceDesc, service any) {
	for _, m := range desc.Methods {
		if name := "/" + desc.ServiceName + "/" + m.MethodName; s.calls.Methods[name].Class == call.Writing && wire.SentTogether(name) {
			s.methods[name] = method{service, m.Handler}
		}
	}
}

// Send implements holdfast.WritesServer.
func (s *Server) Send(ctx context.Context, r *holdfast.SendRequest) (*holdfast.SendResponse, error) {
	if n := len(r.Writes); n > wire.MaxTogether {
		return nil, &errkind.Error{
			Kind: errkind.Limit, Field: "writes", Max: fmt.Sprint(wire.MaxTogether),
			Msg: fmt.Sprintf("has %d entries, at most %d are allowed", n, wire.MaxTogether), Hint: "send fewer at once",
		}
	}
	replies, events := make([]any, len(r.Writes)), make([]*call.Event, len(r.Writes))
	queued := make([]*store.Queued, len(r.Writes))
	resp, bytes := &holdfast.SendResponse{Results: make([]holdfast.WriteResult, len(r.Writes))}, 0
	for i := range r.Writes {
		queued[i] = &store.Queued{}
		replies[i], events[i] = s.begin(store.WithQueued(ctx, queued[i]), &r.Writes[i], &resp.Results[i])
	}
	for i, err := range s.store.Settle(ctx, queued) {
		e, result := events[i], &resp.Results[i]
		if err != nil {
			e.Err, e.Revision = err, 0
		}
		s.calls.Report(e)
		if e.Err == nil {
			result.Reply, e.Err = encode(replies[i], maxReplies-bytes)
			bytes += len(result.Reply)
		}
		if e.Err != nil {
			result.Reason, result.Error, result.Details = errkind.Info(e.Err)
		}
	}
	return resp, nil
}

// begin runs a write up to the point where only its outcome is open. It sets result.Alone if it cannot run it.
func (s *Server) begin(ctx context.Context, w *holdfast.Write, result *holdfast.WriteResult) (reply any, e *call.Event) {
	e = &call.Event{Caller: call.CallerFrom(ctx), Method: w.Method}
	m, ok := s.methods[w.Method]
	if !ok {
		result.Alone = true
		e.Err = errkind.Field("method", "%s cannot be sent with other writes", w.Method).WithHint("call it directly")
		return nil, e
	}
	decode := func(request any) error {
		// Larger requests, and errors that name the field, are the business of the receiver of single calls.
		if _, err := s.sizes.Of(w.Request, request, receive.SmallDecoded); err != nil {
			result.Alone = true
			return errkind.Field("request", "cannot be decoded for %s: %v", w.Method, err).WithHint("call it directly")
		}
		into, ok := request.(interface{ Unmarshal(data []byte) error })
		if !ok {
			return errkind.New(errkind.Internal, "%s has a request of type %T", w.Method, request)
		}
		return into.Unmarshal(w.Request)
	}
	handle := func(ctx context.Context, request any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
		reply, e = s.calls.Part(ctx, info.FullMethod, request, handle)
		return reply, e.Err
	}
	headers := metadata.MD{wire.RequestID: {w.RequestID}, wire.Message: {w.Message}}
	if w.Format != 0 {
		headers.Set(wire.Format, strconv.FormatUint(uint64(w.Format), 10))
	}
	if _, err := m.handle(m.service, metadata.NewIncomingContext(ctx, headers), decode, handle); err != nil {
		e.Err = err
	}
	return reply, e
}

// encode returns an encoded reply of at most a length.
func encode(reply any, most int) ([]byte, error) {
	m, ok := reply.(interface {
		Size() int
		Marshal() ([]byte, error)
	})
	if !ok {
		return nil, errkind.New(errkind.Internal, "a reply of type %T cannot be encoded", reply)
	}
	if m.Size() > most {
		return nil, errkind.New(errkind.UnknownOutcome, "the write was done, but the replies of the call are too large").
			WithHint("send it again alone, with the same request ID, to get the reply")
	}
	return m.Marshal()
}
