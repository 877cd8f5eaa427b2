package codec

import (
	"encoding/binary"

	"google.golang.org/grpc/mem"

	"holdfast/api/holdfast"
)

// A chunk is a message that holds only a piece of a container's input or output. A copy consists of thousands of large ones, so they are
// decoded without an allocation.

// The first bytes of ContainerRequest.input and of ContainerResponse.stdout.
const (
	inputTag  = 2<<3 | 2
	stdoutTag = 3<<3 | 2
)

// BorrowInput decodes data if it is a ContainerRequest with nothing but input, and reports whether it did. The input is not copied, so it
// is valid only as long as data is.
func BorrowInput(data []byte, v any) bool {
	request, isRequest := v.(*holdfast.ContainerRequest)
	if !isRequest {
		return false
	}

	start, isChunk := chunkStart(data, len(data), inputTag)
	if isChunk {
		*request = holdfast.ContainerRequest{Input: data[start:len(data):len(data)]}
	}
	return isChunk
}

// unmarshalOutput decodes data if it is a ContainerResponse with nothing but standard output, and reports whether it did. It copies the
// output straight from the connection's buffers, into the capacity that the response already has.
func unmarshalOutput(data mem.BufferSlice, v any) bool {
	response, isResponse := v.(*holdfast.ContainerResponse)
	if !isResponse || len(data) == 0 {
		return false
	}
	first := data[0].ReadOnlyData()
	start, isChunk := chunkStart(first, data.Len(), stdoutTag)
	if !isChunk {
		return false
	}

	output := response.Stdout[:0]
	if size := data.Len() - start; cap(output) < size {
		output = make([]byte, 0, size)
	}
	output = append(output, first[start:]...)
	for _, part := range data[1:] {
		output = append(output, part.ReadOnlyData()...)
	}
	*response = holdfast.ContainerResponse{Stdout: output}
	return true
}

// chunkStart returns where the value of a field begins, if that field fills a message of the given size that begins with head.
func chunkStart(head []byte, size int, tag byte) (int, bool) {
	if len(head) == 0 || head[0] != tag {
		return 0, false
	}
	length, digits := binary.Uvarint(head[1:])
	start := 1 + digits
	return start, digits > 0 && length > 0 && length == uint64(size-start)
}
