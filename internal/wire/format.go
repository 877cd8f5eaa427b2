package wire

import (
	"context"
	"strconv"

	"holdfast/errkind"
	"holdfast/internal/wire/clusterformat"
)

const (
	// KnownFormat is the value of the Format header that this build sends.
	KnownFormat = clusterformat.Newest
	// NoFormat stands for a caller that has declared none. As the value of the header, it also marks a client of SwarmKit's.
	NoFormat = 0
)

// IncomingFormat returns the newest cluster format that the caller knows, or NoFormat. Every client of Holdfast's sends a request ID with a
// write, so a caller that sends neither that nor a format is taken for a client of SwarmKit's.
func IncomingFormat(ctx context.Context) (format uint32, isSwarmKit bool, _ error) {
	text := Incoming(ctx, Format)
	if text == "" {
		return NoFormat, Incoming(ctx, RequestID) == "", nil
	}

	number, err := strconv.ParseUint(text, 10, 32)
	if err != nil {
		return NoFormat, false, errkind.Field(Format, "%q is not a cluster format number", text)
	}
	return uint32(number), number == NoFormat, nil
}
