package wire_test

import (
	"testing"

	"google.golang.org/grpc/metadata"

	"holdfast/errkind"
	"holdfast/internal/wire"
)

func TestIncomingFormat(t *testing.T) {
	for _, c := range []struct {
		format, requestID   string
		want                uint32
		isSwarmKit, refused bool
	}{
		{want: wire.NoFormat, isSwarmKit: true},
		{requestID: "1.a", want: wire.NoFormat},
		{format: "0", requestID: "1.a", want: wire.NoFormat, isSwarmKit: true},
		{format: "3", want: 3},
		{format: "9", requestID: "1.a", want: 9},
		{format: "-1", refused: true},
		{format: "three", refused: true},
	} {
		headers := metadata.Pairs(wire.Format, c.format, wire.RequestID, c.requestID)
		got, isSwarmKit, err := wire.IncomingFormat(metadata.NewIncomingContext(t.Context(), headers))
		if got != c.want || isSwarmKit != c.isSwarmKit || errkind.Is(err, errkind.Invalid) != c.refused {
			t.Errorf("%+v: got %d, %v", c, got, err)
		}
	}
}
