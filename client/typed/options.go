package typed

import (
	"context"

	"google.golang.org/grpc/metadata"

	"holdfast/errkind"
	"holdfast/internal/wire"
)

// header returns the value that the managers would see for a header of a call with ctx, or "".
func header(ctx context.Context, name string) string {
	md, _ := metadata.FromOutgoingContext(ctx)
	values := md.Get(name)
	if len(values) == 0 {
		return ""
	}
	return values[len(values)-1]
}

// messageIn returns the reason that client.WithMessage has put into a context, or "".
func messageIn(ctx context.Context) string { return wire.UnescapeText(header(ctx, wire.Message)) }

// refuseReadAt fails if a read in a transaction asks for a past revision. The transaction satisfies all other read modes.
func refuseReadAt(ctx context.Context) error {
	mode, err := wire.ParseFreshness(header(ctx, wire.Read))
	if err != nil || mode.Mode != wire.At {
		return err
	}
	return errkind.New(errkind.Invalid, "a transaction reads the present state, so its reads cannot use client.ReadAt").
		WithHint("read the past with a context from outside of the transaction")
}

// latest returns a context whose reads are linearizable, whatever ctx asks for.
func latest(ctx context.Context) context.Context {
	md, _ := metadata.FromOutgoingContext(ctx) // a copy
	if len(md.Get(wire.Read)) == 0 {
		return ctx
	}
	md.Delete(wire.Read)
	return metadata.NewOutgoingContext(ctx, md)
}
