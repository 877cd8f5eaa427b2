// Package volumecall is the protocol between a manager and a relay that has mounted volumes.
//
// Each connection carries one Request and its Result, both as a line of JSON. For Unpack, the archive follows the request, up to the end of
// that direction. For Pack, it precedes the result, in frames that begin with their length. An empty frame ends it.
//
// The package must import little, because the relay's program includes it.
package volumecall

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"strconv"
)

// Mode is the first argument of a relay that serves this protocol.
const Mode = "volumes"

// DirOf returns the name of the mount point of a volume in the relay's directory.
func DirOf(volume int) string { return "volume-" + strconv.Itoa(volume) }

// The actions of a request.
const (
	Measure = "measure"
	Pack    = "pack"
	Unpack  = "unpack"
	Clear   = "clear"
)

// Request asks for an action on one of the relay's volumes.
type Request struct {
	Action string
	Volume int  // its position among the mounts
	Live   bool // for Pack: the files may change
}

// Result is the answer to a request.
type Result struct {
	Error        string
	IsBadArchive bool

	Files, Bytes int64
	Checksum     string // of an archive

	IsEmpty              bool
	FreeBytes, FreeFiles int64 // FreeFiles is -1 if there is no such limit
}

// maxLine bounds a request or a result.
const maxLine = 64 << 10

// NewReader returns the reader from which one side of a connection must take everything.
func NewReader(conn io.Reader) *bufio.Reader { return bufio.NewReaderSize(conn, maxLine) }

// Write sends a request or a result.
func Write[T Request | Result](w io.Writer, message T) error {
	return json.NewEncoder(w).Encode(message)
}

// Read receives a request or a result.
func Read[T Request | Result](r *bufio.Reader) (message T, _ error) {
	line, err := r.ReadSlice('\n')
	if err != nil {
		return message, unexpected(err)
	}
	return message, json.Unmarshal(line, &message)
}

// FrameWriter writes each piece of an archive as a frame.
type FrameWriter struct{ To io.Writer }

// Write implements io.Writer.
func (w FrameWriter) Write(data []byte) (int, error) {
	if len(data) == 0 {
		return 0, nil
	}
	if err := binary.Write(w.To, binary.BigEndian, uint64(len(data))); err != nil {
		return 0, err
	}
	return w.To.Write(data)
}

// Close ends the archive.
func (w FrameWriter) Close() error { return binary.Write(w.To, binary.BigEndian, uint64(0)) }

// FrameReader reads an archive from frames. It returns io.EOF only after the empty frame.
type FrameReader struct {
	From io.Reader

	left     uint64 // of the current frame
	hasEnded bool
}

// Read implements io.Reader.
func (r *FrameReader) Read(buffer []byte) (int, error) {
	if r.left == 0 && !r.hasEnded {
		if err := binary.Read(r.From, binary.BigEndian, &r.left); err != nil {
			return 0, unexpected(err)
		}
		r.hasEnded = r.left == 0
	}
	if r.hasEnded {
		return 0, io.EOF
	}

	n, err := r.From.Read(buffer[:min(uint64(len(buffer)), r.left)])
	r.left -= uint64(n) //nolint:gosec // it is not negative
	return n, unexpected(err)
}

func unexpected(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
