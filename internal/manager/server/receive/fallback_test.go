package receive

import (
	"context"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/mem"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/wire/codec"
)

// The context of these calls has no stream of gRPC that could be read.
func TestWithoutGRPCsStream(t *testing.T) {
	for name, c := range map[string]struct {
		request *api.ListServiceStatusesRequest
		refused string
	}{
		"small":        {&api.ListServiceStatusesRequest{Services: []string{"web"}}, ""},
		"too long":     {&api.ListServiceStatusesRequest{Services: []string{strings.Repeat("x", 9<<10)}}, "over the limit of 8 KiB"},
		"too many":     {&api.ListServiceStatusesRequest{Services: make([]string, 4000)}, "too many elements"},
		"invalid text": {&api.ListServiceStatusesRequest{Services: []string{"\xff"}}, "not valid UTF-8"},
	} {
		data, err := c.request.Marshal()
		if err != nil {
			t.Fatal(err)
		}
		got := &api.ListServiceStatusesRequest{}
		handle := New(Limits{Message: 8 << 10, Decoded: 16 << 10}).unary(
			func(_ any, _ context.Context, decode func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
				return got, decode(got)
			})
		_, err = handle(nil, t.Context(), func(m any) error { return codec.New().Unmarshal(mem.BufferSlice{mem.SliceBuffer(data)}, m) }, nil)
		if c.refused == "" && (err != nil || !got.Equal(c.request)) {
			t.Errorf("%s: got %v, %v", name, got, err)
		}
		if c.refused != "" && (err == nil || !strings.Contains(errkind.FromStatus(err).Error(), c.refused)) {
			t.Errorf("%s: got %v, want %q", name, err, c.refused)
		}
	}
}
