package swarmdir

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"

	"holdfast/internal/wire/protofield"

	"google.golang.org/protobuf/encoding/protowire"
)

// The kinds of records in etcd's log.
const (
	recordMetadata = 1 + iota // the manager itself, a RaftMember
	recordEntry
	recordHardState
	recordChecksum // the checksum of all that was before
	recordSnapshot // there is a snapshot at this index
)

// The fields with the data of records and snapshots. Before them are numbers.
const (
	snapshotData = 2
	recordData   = 3
)

const (
	headerSize = 8
	lengthBits = 56   // of the header; above is the length of the padding,
	hasPadding = 0x80 // with this bit if there is one
)

// errDamaged reports a record that is not as it was written, or cut off.
var errDamaged = errors.New("a record is truncated or damaged")

// logReader reads the records of a log, whose checksum runs on from one file to the next.
type logReader struct{ sum uint32 }

// next returns the kind and the data of the first record in b, and what follows it. At the end of the log it returns io.EOF. That is also so
// if a record is not valid, but the last one: the engine is writing it, or was killed while it did.
func (l *logReader) next(b []byte) (kind uint64, data, rest []byte, err error) {
	if len(b) < headerSize || binary.LittleEndian.Uint64(b) == 0 {
		return 0, nil, nil, io.EOF
	}
	header := binary.LittleEndian.Uint64(b)
	length, padding := header&(1<<lengthBits-1), uint64(0)
	if high := header >> lengthBits; high&hasPadding != 0 {
		padding = high & 7
	}
	b = b[headerSize:]
	if length+padding > uint64(len(b)) {
		return 0, nil, nil, errDamaged
	}
	rest = b[length+padding:]
	numbers, data, ok := parse(b[:length], recordData)
	kind, sum := numbers[1], uint32(numbers[2])
	if ok && kind == recordChecksum {
		ok = l.sum == 0 || l.sum == sum
		l.sum = sum
	} else if ok {
		l.sum = checksum(l.sum, data)
		ok = l.sum == sum
	}
	switch {
	case ok:
		return kind, data, rest, nil
	case len(bytes.Trim(rest, "\x00")) == 0: // the engine fills new files with zeros
		return 0, nil, nil, io.EOF
	}
	return 0, nil, nil, errDamaged
}

// parse reads a message that has some numbers and, with the field number last, bytes. A record has its kind, its checksum and its data.
func parse(b []byte, last protowire.Number) (numbers [recordData]uint64, data []byte, ok bool) {
	for f, err := range protofield.All(b) {
		switch {
		case f.Is(last, protowire.BytesType):
			data = f.Bytes
		case err == nil && f.Number < last && f.Type == protowire.VarintType:
			numbers[f.Number] = f.Varint
		default:
			return numbers, nil, false
		}
	}
	return numbers, data, true
}

// format is the inverse of parse.
func format(data []byte, numbers ...uint64) []byte {
	var b []byte
	for i, n := range numbers {
		b = protowire.AppendVarint(protowire.AppendTag(b, protowire.Number(i+1), protowire.VarintType), n)
	}
	if data == nil {
		return b
	}
	return protowire.AppendBytes(protowire.AppendTag(b, protowire.Number(len(numbers)+1), protowire.BytesType), data)
}

// logWriter builds a log.
type logWriter struct {
	sum  uint32
	data []byte
}

func (l *logWriter) add(kind uint64, data []byte) {
	l.sum = checksum(l.sum, data)
	b := format(data, kind, uint64(l.sum))
	header, padding := uint64(len(b)), -len(b)&7
	if padding > 0 {
		header |= uint64(hasPadding|padding) << lengthBits
	}
	l.data = binary.LittleEndian.AppendUint64(l.data, header)
	l.data = append(append(l.data, b...), make([]byte, padding)...)
}

func checksum(sum uint32, data []byte) uint32 {
	return crc32.Update(sum, crc32.MakeTable(crc32.Castagnoli), data)
}
