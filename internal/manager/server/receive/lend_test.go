package receive

import (
	"bytes"
	"context"
	"encoding/binary"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc/mem"

	"holdfast/api/holdfast"
)

// spoiling is a pool that overwrites the buffers that it gets back.
type spoiling struct{ out int }

func (p *spoiling) Get(size int) *[]byte {
	p.out++
	return new(make([]byte, size))
}

func (p *spoiling) Put(buffer *[]byte) {
	p.out--
	clear(*buffer)
}

// repeating is a stream of one message in two parts, over and over.
type repeating struct {
	transport
	message []byte
}

func (r repeating) ReadMessageHeader(header []byte) error {
	binary.BigEndian.PutUint32(header[1:], uint32(len(r.message)))
	return nil
}

func (r repeating) Read(int) (mem.BufferSlice, error) {
	return mem.BufferSlice{mem.SliceBuffer(r.message[:100]), mem.SliceBuffer(r.message[100:])}, nil
}

func TestInputIsLentUntilTheNextRequest(t *testing.T) {
	input := bytes.Repeat([]byte("input"), SmallDecoded)
	message, err := (&holdfast.ContainerRequest{Input: input}).Marshal()
	if err != nil {
		t.Fatal(err)
	}

	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		pool, r := &spoiling{}, New(Limits{})
		r.pool = pool
		c := r.newCall(ctx, false, nil)
		c.stream = repeating{message: message}

		var request holdfast.ContainerRequest
		for range 3 {
			if err := c.receive(&request); err != nil || pool.out != 1 {
				t.Fatalf("%d buffers are in use: %v", pool.out, err)
			}
		}

		cancel()
		synctest.Wait()
		if !bytes.Equal(request.Input, input) {
			t.Error("the end of the call has taken the input from its handler")
		}
	})
}
