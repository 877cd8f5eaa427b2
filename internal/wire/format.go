package wire

import (
	"context"
	"strconv"

	"holdfast/errkind"
)

const (
	// KnownFormat is the value of the Format header that this build sends. It equals store.Format, which clients cannot import.
	KnownFormat = 3
	// formatWithoutHeader is the newest format of the releases that did not send the header.
	formatWithoutHeader = 2
)

// IncomingFormat returns the newest cluster format that the caller knows.
func IncomingFormat(ctx context.Context) (uint32, error) {
	text := Incoming(ctx, Format)
	if text == "" {
		return formatWithoutHeader, nil
	}
	format, err := strconv.ParseUint(text, 10, 32)
	if err != nil || format == 0 {
		return 0, errkind.Field(Format, "%q is not the number of a cluster format", text)
	}
	return uint32(format), nil
}
