package client

import (
	"context"

	"google.golang.org/grpc/metadata"

	"holdfast/internal/wire"
)

type requestIDKey struct{}

// WithRequestID returns a context that sends a write with the given request ID, from an earlier
// call of NewRequestID. Use it to ask again, even from another process, for the outcome of a
// write whose answer was lost. The context must be used for one write only.
func WithRequestID(ctx context.Context, id string) context.Context {
	return context.WithValue(ctx, requestIDKey{}, id)
}

// RequestID returns the ID that WithRequestID has put into a context, or "".
func RequestID(ctx context.Context) string {
	id, ok := ctx.Value(requestIDKey{}).(string)
	if !ok {
		return ""
	}
	return id
}

// NewRequestID returns a new ID for WithRequestID. The ID starts with the newest revision that
// the client has seen, so read something first: the cluster refuses an ID that is older than
// the requests it remembers.
func (c *Client) NewRequestID() string {
	return wire.FormatRequestID(c.seen.Load(), c.opts.Random())
}

// WithMessage returns a context whose writes are recorded in the history with message as the reason.
func WithMessage(ctx context.Context, message string) context.Context {
	return metadata.AppendToOutgoingContext(ctx, wire.Message, wire.EscapeText(message))
}

// ReadLocal returns a context whose reads are answered at once from the state of the manager
// that gets them, which may be behind.
func ReadLocal(ctx context.Context) context.Context {
	return withFreshness(ctx, wire.Freshness{Mode: wire.Local})
}

// ReadAtLeast returns a context whose reads wait until the manager that gets them has applied the
// given revision. With Client.Revision, a client can read its own writes through any manager.
func ReadAtLeast(ctx context.Context, revision uint64) context.Context {
	return withFreshness(ctx, wire.Freshness{Mode: wire.Min, Revision: revision})
}

// ReadAt returns a context whose reads show the state at a past revision.
func ReadAt(ctx context.Context, revision uint64) context.Context {
	return withFreshness(ctx, wire.Freshness{Mode: wire.At, Revision: revision})
}

func withFreshness(ctx context.Context, f wire.Freshness) context.Context {
	md, ok := metadata.FromOutgoingContext(ctx) // a copy
	if !ok {
		md = metadata.MD{}
	}
	md.Set(wire.Read, f.String())
	return metadata.NewOutgoingContext(ctx, md)
}
