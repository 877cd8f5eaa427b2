package wire_test

import (
	"testing"

	"google.golang.org/grpc/metadata"

	"holdfast/errkind"
	"holdfast/internal/wire"
)

func TestIncomingFormat(t *testing.T) {
	// The managers use format 0 for themselves, so a client must not get it. Here, 0 stands for a header that is refused.
	for header, want := range map[string]uint32{"": 2, "3": 3, "9": 9, "0": 0, "-1": 0, "three": 0} {
		headers := metadata.MD{}
		if header != "" {
			headers.Set(wire.Format, header)
		}
		got, err := wire.IncomingFormat(metadata.NewIncomingContext(t.Context(), headers))
		if got != want || errkind.Is(err, errkind.Invalid) != (want == 0) {
			t.Errorf("with the header %q: got %d, %v; want %d", header, got, err, want)
		}
	}
}
