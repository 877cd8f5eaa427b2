package codec

import (
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/encoding/protowire"

	"holdfast/api/holdfast"
	"holdfast/internal/wire/protofield"
)

const (
	// listPart is the size of the parts of a large list. A goroutine decodes one part at a time.
	listPart = 256 << 10
	// maxListDecoders is the number of processors that one list may use.
	maxListDecoders = 4
)

// unmarshalList decodes a list into an empty message. Decoding takes most of the time of a large list, so several processors share it.
// BenchmarkList in package manager measures the gain.
func unmarshalList(data []byte, list *holdfast.ListResponse) error {
	parts, rest := leadingObjects(data)
	decoded := make([][]*holdfast.Object, len(parts)+1)
	var decoders errgroup.Group
	decoders.SetLimit(min(runtime.GOMAXPROCS(0), maxListDecoders))
	for i, part := range parts {
		decoders.Go(func() error {
			var some holdfast.ListResponse
			err := some.Unmarshal(part)
			decoded[i] = some.Objects
			return err
		})
	}
	if err := decoders.Wait(); err != nil {
		return err
	}
	if err := list.Unmarshal(rest); err != nil || len(parts) == 0 {
		return err
	}
	decoded[len(parts)] = list.Objects
	list.Objects = slices.Concat(decoded...)
	return nil
}

// leadingObjects splits the beginning of an encoded list into parts that contain only whole objects. The rest has the last objects, the
// other fields, and whatever is malformed.
func leadingObjects(data []byte) (parts [][]byte, rest []byte) {
	const objectsField = 1
	for end := 0; end < len(data); {
		number, kind, _, size := protofield.First(data[end:])
		if size < 0 || number != objectsField || kind != protowire.BytesType {
			break
		}
		end += size
		if end >= listPart {
			parts, data, end = append(parts, data[:end]), data[end:], 0
		}
	}
	return parts, data
}
