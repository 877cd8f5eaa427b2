package codec

import (
	"bytes"
	"reflect"
	"slices"
	"testing"

	"google.golang.org/grpc/mem"

	"holdfast/api/holdfast"
)

func inParts(data []byte, size int) (parts mem.BufferSlice) {
	for part := range slices.Chunk(data, size) {
		parts = append(parts, mem.SliceBuffer(part))
	}
	return parts
}

func FuzzChunksDecodeLikeOtherMessages(f *testing.F) {
	for _, tag := range []string{"\x12", "\x1a"} {
		for _, rest := range []string{"", "\x00", "\x02ab", "\x03ab", "\x01a\x18\x01", "\x01a\x22\x01b", "\x81\x00a", "\xff\xff"} {
			f.Add([]byte(tag+rest), uint8(0))
			f.Add([]byte(tag+rest), uint8(2))
		}
	}

	f.Fuzz(func(t *testing.T, data []byte, partSize uint8) {
		var request, wantRequest holdfast.ContainerRequest
		if BorrowInput(data, &request) && (wantRequest.Unmarshal(data) != nil || !reflect.DeepEqual(request, wantRequest)) {
			t.Errorf("got %v, want %v", &request, &wantRequest)
		}

		var want holdfast.ContainerResponse
		response := holdfast.ContainerResponse{Stdout: []byte("old"), Notice: "old"}
		err := NewMeasured().Unmarshal(inParts(data, int(partSize)+1), &response)
		isValid := want.Unmarshal(data) == nil
		if isValid != (err == nil) || (isValid && !reflect.DeepEqual(response, want)) {
			t.Errorf("got %v and %v, want %v", &response, err, &want)
		}
	})
}

func TestOutputReusesItsBuffer(t *testing.T) {
	output := bytes.Repeat([]byte("output"), 20_000)
	data, err := (&holdfast.ContainerResponse{Stdout: output}).Marshal()
	if err != nil {
		t.Fatal(err)
	}

	buffer := make([]byte, len(output))
	if err := New().Unmarshal(inParts(data, 16<<10), &holdfast.ContainerResponse{Stdout: buffer[:0]}); err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(buffer, output) {
		t.Error("the output is not in the buffer")
	}
}

func TestPoolReturnsTheRightSizes(t *testing.T) {
	pool := NewPool()
	for _, foreign := range []int{0, 255, 300, 1<<22 - 1} {
		buffer := make([]byte, foreign)
		pool.Put(&buffer)
	}

	for _, size := range []int{0, 1, 256, 257, 512, 1 << 21, 1<<21 + 1, 1 << 22, 1<<22 + 1, 3, 1<<22 - 1} {
		buffer := pool.Get(size)
		if len(*buffer) != size || cap(*buffer) > max(2*size, 512) {
			t.Errorf("for %d bytes, got %d of %d", size, len(*buffer), cap(*buffer))
		}
		pool.Put(buffer)
	}
}
