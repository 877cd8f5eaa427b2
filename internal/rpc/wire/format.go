package wire

import (
	"context"
	"strconv"

	"holdfast/errkind"
	"holdfast/internal/encoding/clusterformat"
)

const (
	// KnownFormat is the value of the Format header that this build sends.
	KnownFormat = clusterformat.Newest
	// FormatWithoutHeader is the newest format of the releases that did not send the header.
	FormatWithoutHeader = 2
	// NoFormat is known to callers that know none of Holdfast's fields.
	NoFormat = 0
)

// IncomingFormat returns the newest cluster format that the caller knows. Every client of Holdfast's sends a request ID with a write, so a
// caller that sends neither that nor a format is taken for a client of SwarmKit's.
func IncomingFormat(ctx context.Context) (uint32, error) {
	text := Incoming(ctx, Format)
	switch {
	case text == "" && Incoming(ctx, RequestID) == "":
		return NoFormat, nil
	case text == "":
		return FormatWithoutHeader, nil
	}
	format, err := strconv.ParseUint(text, 10, 32)
	if err != nil {
		return 0, errkind.Field(Format, "%q is not a cluster format number", text)
	}
	return uint32(format), nil
}
