package containers

import (
	"bytes"
	"context"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"holdfast/api/holdfast"
	"holdfast/errkind"
)

// dropping is a manager that closes the connection during the first call. Later calls end with next, or get no answer if that is nil.
type dropping struct {
	grpc.ClientStream
	next     error
	received int
}

func (d *dropping) Open(ctx context.Context, _ ...grpc.CallOption) (holdfast.Containers_OpenClient, error) {
	if d.received > 0 && d.next == nil {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return d, nil
}

func (d *dropping) Send(*holdfast.ContainerRequest) error { return nil }

func (d *dropping) Recv() (*holdfast.ContainerResponse, error) {
	d.received++
	switch d.received {
	case 1:
		return &holdfast.ContainerResponse{Begun: &holdfast.ContainerBegun{}}, nil
	case 2:
		return nil, status.Error(codes.Unavailable, "EOF")
	}
	return nil, errkind.Status(d.next).Err()
}

func (d *dropping) RecvMsg(any) error {
	_, err := d.Recv()
	return err
}

func TestClosedConnection(t *testing.T) {
	for name, c := range map[string]struct {
		next error
		want errkind.Kind
	}{
		"the certificate was revoked": {errkind.New(errkind.NotAllowed, "was revoked"), errkind.NotAllowed},
		"the manager has restarted":   {errkind.Field("begin", "is missing"), errkind.UnknownOutcome},
		"the manager is gone":         {nil, errkind.UnknownOutcome},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, err := Open(t.Context(), &dropping{next: c.next}, &holdfast.ContainerBegin{}, nil)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := s.Wait(io.Discard, io.Discard); !errkind.Is(err, c.want) {
				t.Errorf("%s: got %v", name, err)
			}
		})
	}
}

func TestArchiveChunksFollowTheRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var sizes []int
		err := pump(InChunks(bytes.NewReader(make([]byte, 8300<<10))), maxArchiveChunk, func(data []byte) error {
			if sizes = append(sizes, len(data)>>10); len(sizes) >= 7 {
				time.Sleep(2 * archiveChunkTime)
			}
			return nil
		})
		if want := []int{128, 256, 512, 1024, 2047, 2047, 2047, 128, 108}; err != nil || !slices.Equal(sizes, want) {
			t.Errorf("sent %v KiB, want %v: %v", sizes, want, err)
		}
	})
}
