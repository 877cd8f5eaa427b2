package wire

import (
	"context"
	"strings"

	"google.golang.org/grpc/metadata"
)

// MaxTogether is how many writes a call of the Writes service can have.
const MaxTogether = 512

// MaxReads is how many operations a call of Objects.Read can have.
const MaxReads = 64

// SentTogether reports whether the Writes service accepts a method that writes. Others make several transactions, or read
// what they have written.
func SentTogether(method string) bool {
	name, control := strings.CutPrefix(method, "/docker.swarmkit.v1.Control/")
	return control && name != "RemoveNode" || method == "/holdfast.v1.Objects/Txn"
}

// Sender is somebody in whose name a manager makes writes through its own client. A call of the Writes service has one caller, so only
// writes of the same sender can be sent together.
type Sender struct {
	Key     any         // comparable, and equal only if the headers are
	Headers metadata.MD // that name the caller; never changed
}

type senderKey struct{}

// WithSender declares that the outgoing headers of ctx name a caller, and that key stands for that caller.
func WithSender(ctx context.Context, key any) context.Context {
	headers, _ := metadata.FromOutgoingContext(ctx)
	return context.WithValue(ctx, senderKey{}, &Sender{key, headers})
}

// SenderOf returns what WithSender has put into a context, or nil.
func SenderOf(ctx context.Context) *Sender {
	s, _ := ctx.Value(senderKey{}).(*Sender)
	return s
}
