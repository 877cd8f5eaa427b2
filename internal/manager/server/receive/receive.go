// Package receive reads the requests of gRPC servers within limits of memory.
//
//	r := receive.New(receive.Limits{})
//	api.RegisterControlServer(r.Registrar(server), impl)
//
// gRPC's own reader accepts a whole message as soon as it knows the length, however many others are arriving, and
// decodes it whatever it contains. This one refuses a request by its length before reading it, and by its decoded
// size before decoding it. A large request waits until there is memory for it, and must then arrive in time. A
// request that fits into the window of its stream is read at once, so that clients that never finish theirs cannot
// delay it.
//
// The input in a ContainerRequest is valid only until the call's next request is received.
package receive

import (
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"

	"holdfast/internal/wire/codec"
)

// Window is the number of bytes that a client may send before the server reads them. Servers must set it as their
// static stream window.
const Window = 64 << 10

// SmallDecoded is the size up to which decoded requests do not count towards the limits.
const SmallDecoded = 256 << 10

// Limits are the limits of a Receiver, in bytes, and in time. Zero values mean the defaults, which the comments name.
type Limits struct {
	Message int // one request, encoded; 4 MiB
	Decoded int // one request, decoded; 32 MiB

	// All requests that are being received, from one peer and from all; 16 and 64 MiB. A peer is one connection, or
	// all connections of one local user to the control socket.
	PeerReceiving, Receiving int
	// All decoded requests whose calls have not ended, from one peer and from all; 64 and 256 MiB.
	PeerDecoded, AllDecoded int

	// The time to wait for memory, and then the time in which a request must arrive; 30 s.
	Time time.Duration

	// TooLarge is called for each request that is refused for its size, and NoMemory for each that has waited in vain. Both may be nil.
	TooLarge, NoMemory func()
}

// The defaults of Limits.
const (
	defaultMessage       = 4 << 20
	defaultDecoded       = 32 << 20
	defaultPeerReceiving = 16 << 20
	defaultReceiving     = 64 << 20
	defaultPeerDecoded   = 64 << 20
	defaultAllDecoded    = 256 << 20
	defaultTime          = 30 * time.Second
)

func (l *Limits) setDefaults() {
	for _, d := range []struct {
		field *int
		value int
	}{
		{&l.Message, defaultMessage},
		{&l.Decoded, defaultDecoded},
		{&l.PeerReceiving, defaultPeerReceiving},
		{&l.Receiving, defaultReceiving},
		{&l.PeerDecoded, defaultPeerDecoded},
		{&l.AllDecoded, defaultAllDecoded},
	} {
		if *d.field == 0 {
			*d.field = d.value
		}
	}
	if l.Time == 0 {
		l.Time = defaultTime
	}
}

// Receiver reads requests. Servers that use the same Receiver share its limits.
type Receiver struct {
	limits    Limits
	codec     encoding.CodecV2
	pool      mem.BufferPool
	sizes     codec.Sizes
	receiving *budget
	decoded   *budget
}

// New returns a Receiver.
func New(limits Limits) *Receiver {
	limits.setDefaults()
	return &Receiver{
		limits: limits, codec: codec.NewMeasured(), pool: codec.NewPool(), sizes: codec.Sizes{Text: true},
		receiving: newBudget(limits.PeerReceiving, limits.Receiving),
		decoded:   newBudget(limits.PeerDecoded, limits.AllDecoded),
	}
}

// Registrar registers services with a gRPC server, and makes the Receiver read their requests.
type Registrar struct {
	*grpc.Server
	receiver *Receiver
}

// Registrar returns a registrar for s.
func (r *Receiver) Registrar(s *grpc.Server) Registrar { return Registrar{s, r} }

// RegisterService implements grpc.ServiceRegistrar.
func (s Registrar) RegisterService(desc *grpc.ServiceDesc, impl any) {
	own := *desc
	own.Methods, own.Streams = nil, nil
	for _, m := range desc.Methods {
		m.Handler = s.receiver.unary(m.Handler)
		own.Methods = append(own.Methods, m)
	}
	for _, d := range desc.Streams {
		d.Handler = s.receiver.stream(d.Handler, d.ClientStreams)
		own.Streams = append(own.Streams, d)
	}
	s.Server.RegisterService(&own, impl)
}

func (r *Receiver) unary(handle grpc.MethodHandler) grpc.MethodHandler {
	return func(srv any, ctx context.Context, own func(any) error, intercept grpc.UnaryServerInterceptor) (any, error) {
		growStack(false)
		return handle(srv, ctx, r.newCall(ctx, true, own).receive, intercept)
	}
}

// growStack makes room on the stack for a write, while that is cheap. Each garbage collection shrinks the stacks of the goroutines that
// wait for calls. Otherwise they would grow again in the depth of the call, where there are many frames to move, and more than once.
//
//go:noinline
func growStack(use bool) (last byte) {
	if use { // never: only the size of the frame matters
		var frame [12 << 10]byte
		for _, b := range &frame {
			last = b
		}
	}
	return last
}

func (r *Receiver) stream(handle grpc.StreamHandler, many bool) grpc.StreamHandler {
	return func(srv any, stream grpc.ServerStream) error {
		return handle(srv, serverStream{stream, r.newCall(stream.Context(), !many, stream.RecvMsg)})
	}
}

// serverStream is a gRPC stream whose messages are read by a call.
type serverStream struct {
	grpc.ServerStream
	call *call
}

// RecvMsg implements grpc.ServerStream.
func (s serverStream) RecvMsg(m any) error { return s.call.receive(m) }
