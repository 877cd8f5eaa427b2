package spool

import (
	"encoding/binary"
	"errors"
	"io"
)

// Between a relay and a manager, the output of a spool is in frames, so that its end can say whether it is complete. A header has two
// bytes for the length of the data, and one for a Failure. The last frame has no data. A stream that stops before that frame is broken.
const headerSize = 3

// Encode returns the output of a spool in frames.
func Encode(output io.Reader) io.Reader {
	return &encoder{output: output, buffer: make([]byte, chunkSize)}
}

type encoder struct {
	output io.Reader
	buffer []byte
	unread []byte // the rest of the current frame
	end    error
}

// Read implements io.Reader.
func (e *encoder) Read(buffer []byte) (int, error) {
	for len(e.unread) == 0 && e.end == nil {
		e.next()
	}
	if len(e.unread) == 0 {
		return 0, e.end
	}

	n := copy(buffer, e.unread)
	e.unread = e.unread[n:]
	return n, nil
}

// next reads another frame. A spool never returns data together with an error.
func (e *encoder) next() {
	n, err := e.output.Read(e.buffer[headerSize:])
	failure, hasFailed := errors.AsType[Failure](err)
	binary.BigEndian.PutUint16(e.buffer, uint16(n)) //nolint:gosec // at most a chunk
	e.buffer[headerSize-1] = byte(failure)

	e.end = err
	isLast := hasFailed || err == io.EOF
	if n > 0 || isLast {
		e.unread = e.buffer[:headerSize+n]
	}
}

// Decode reverses Encode.
func Decode(frames io.Reader) io.Reader { return &decoder{frames: frames} }

type decoder struct {
	frames io.Reader
	left   int // the bytes of the current frame that have not been read
	end    error
}

// Read implements io.Reader.
func (d *decoder) Read(buffer []byte) (int, error) {
	if d.left == 0 && d.end == nil {
		d.end = d.next()
	}
	if d.end != nil {
		return 0, d.end
	}

	n, err := d.frames.Read(buffer[:min(len(buffer), d.left)])
	d.left -= n
	d.end = unexpected(err)
	return n, d.end
}

// next reads a header. It returns how the output ends, or nil if data follows.
func (d *decoder) next() error {
	var header [headerSize]byte
	if _, err := io.ReadFull(d.frames, header[:]); err != nil {
		return unexpected(err)
	}

	d.left = int(binary.BigEndian.Uint16(header[:]))
	switch failure := Failure(header[headerSize-1]); {
	case failure != 0:
		return failure
	case d.left == 0:
		return io.EOF
	}
	return nil
}

func unexpected(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
