package backupfile

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"

	"google.golang.org/grpc"

	"holdfast/api/holdfast"
	"holdfast/errkind"
)

// Reader reads a backup that is decrypted. It implements state.SectionReader, so the store can load the backup.
type Reader struct {
	Header holdfast.BackupHeader

	in      *bufio.Reader
	sum     hash.Hash // of everything before the next frame
	section string
	body    bytes.Buffer
	err     error // of all further calls
}

// NewReader reads the beginning of a backup.
func NewReader(from io.Reader) (*Reader, error) {
	r := &Reader{in: bufio.NewReaderSize(from, bufferSize), sum: sha256.New()}
	begin := make([]byte, len(magic))
	if err := r.read(begin); err != nil {
		return nil, err
	}
	if string(begin) != magic {
		return nil, damaged("the file does not start with the signature of a Holdfast backup")
	}
	kind, err := r.frame()
	if err != nil {
		return nil, err
	}
	if kind != frameHeader {
		return nil, damaged("it has no header")
	}
	if err := r.Header.Unmarshal(r.body.Bytes()); err != nil {
		return nil, damaged("its header cannot be decoded: %v", err)
	}
	if r.Header.Format != format {
		return nil, errkind.New(errkind.Refused, "the backup has format %d, and this version reads format %d", r.Header.Format, format).
			WithHint("use Holdfast %s, which made the backup", r.Header.Version)
	}
	return r, nil
}

func damaged(why string, args ...any) error {
	return errkind.New(errkind.Invalid, "the backup is damaged: %s", fmt.Sprintf(why, args...)).WithHint("use another backup")
}

// Next implements state.SectionReader. It returns io.EOF only after the whole backup was verified.
func (r *Reader) Next() (section string, record []byte, err error) {
	var before []byte
	for r.err == nil {
		var kind byte
		before = r.sum.Sum(before[:0])
		kind, r.err = r.frame()
		if r.err != nil {
			break
		}
		switch {
		case kind == frameSection:
			r.section = r.body.String()
		case kind == frameRecord && r.section != "":
			return r.section, r.body.Bytes(), nil
		case kind == frameEnd && bytes.Equal(r.body.Bytes(), before):
			r.err = r.end()
		case kind == frameEnd:
			r.err = damaged("its checksum is wrong")
		default:
			r.err = damaged("it has a frame of kind %d in section %q", kind, r.section)
		}
	}
	return "", nil, r.err
}

// end returns io.EOF if nothing follows. Only after that has age verified the end of the file.
func (r *Reader) end() error {
	_, err := r.in.ReadByte()
	if err == nil {
		return damaged("there is extra data after the end of the backup")
	}
	return err
}

// frame reads the next frame into r.body, and returns its kind.
func (r *Reader) frame() (kind byte, err error) {
	var head [frameHeadSize]byte
	if err := r.read(head[:]); err != nil {
		return 0, err
	}
	size := binary.LittleEndian.Uint32(head[:])
	if size > maxBody {
		return 0, damaged("it has a record of %d bytes", size)
	}
	r.body.Reset()
	_, err = io.CopyN(&r.body, r.in, int64(size)) // takes no more memory than there are bytes
	r.sum.Write(r.body.Bytes())
	return head[4], cut(err)
}

func (r *Reader) read(b []byte) error {
	_, err := io.ReadFull(r.in, b)
	r.sum.Write(b)
	return cut(err)
}

// cut returns the error for a part that is not there.
func cut(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return damaged("the file is truncated")
	}
	return err
}

// Receive returns what a manager sends, as one stream.
func Receive(stream grpc.ServerStreamingClient[holdfast.BackupPart]) io.Reader {
	return &receiver{stream: stream}
}

type receiver struct {
	stream grpc.ServerStreamingClient[holdfast.BackupPart]
	rest   []byte // of the last part
}

// Read implements io.Reader.
func (r *receiver) Read(p []byte) (int, error) {
	for len(r.rest) == 0 {
		part, err := r.stream.Recv()
		if err != nil {
			return 0, err
		}
		r.rest = part.Data
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}
