package wire_test

import (
	"testing"

	"google.golang.org/grpc/metadata"

	"holdfast/errkind"
	"holdfast/internal/rpc/wire"
)

func TestIncomingFormat(t *testing.T) {
	for _, c := range []struct {
		format, requestID string
		want              uint32
		refused           bool
	}{
		{want: wire.NoFormat},
		{requestID: "1.a", want: 2},
		{format: "0", requestID: "1.a", want: wire.NoFormat},
		{format: "3", want: 3},
		{format: "9", requestID: "1.a", want: 9},
		{format: "-1", refused: true},
		{format: "three", refused: true},
	} {
		headers := metadata.Pairs(wire.Format, c.format, wire.RequestID, c.requestID)
		got, err := wire.IncomingFormat(metadata.NewIncomingContext(t.Context(), headers))
		if got != c.want || errkind.Is(err, errkind.Invalid) != c.refused {
			t.Errorf("%+v: got %d, %v", c, got, err)
		}
	}
}
