//go:build linux

package volumetar

import (
	"errors"
	"io"
)

// bufferSize is large enough to make system calls rare, and small enough for the processor's cache.
const bufferSize = 256 << 10

// writer writes an archive. After an error of the destination it discards everything, and err keeps that error.
type writer struct {
	to      io.Writer
	buffer  []byte
	err     error
	encoder encoder
	tally   tally
	owed    int64 // bytes of data that the current entry still lacks
	padding int   // bytes that follow this data
}

func newWriter(to io.Writer) *writer {
	w := &writer{to: to, buffer: make([]byte, 0, bufferSize)}
	w.write(globalComment(markComment))
	return w
}

// begin starts an entry. The caller then supplies all of its data, with room and commit.
func (w *writer) begin(e *entry) error {
	headers, err := w.encoder.encode(e)
	if err != nil {
		return err
	}

	w.write(headers)
	w.tally.count(e)
	w.owed = e.dataSize()
	w.padding = padding(w.owed)
	return nil
}

// room returns space for at most limit bytes of data, so that a file is read directly into the buffer.
func (w *writer) room(limit int64) []byte {
	if len(w.buffer) == cap(w.buffer) {
		w.flush()
	}
	free := w.buffer[len(w.buffer):cap(w.buffer)]
	return free[:min(int64(len(free)), limit)]
}

// commit adds the first n bytes of the last room to the archive.
func (w *writer) commit(n int) {
	start := len(w.buffer)
	w.buffer = w.buffer[:start+n]
	w.tally.hash(w.buffer[start:])

	w.owed -= int64(n)
	if w.owed == 0 {
		var zeros block
		w.write(zeros[:w.padding])
	}
}

// finish ends the archive with the trailer and the root's entry.
func (w *writer) finish(root *entry) (Summary, error) {
	headers, err := w.encoder.encode(root)
	if err != nil {
		return Summary{}, w.abort(fileError("", err))
	}

	w.tally.hash(headers)
	w.put(w.tally.trailer())
	w.put(headers)
	w.put(make([]byte, 2*blockSize))
	w.flush()
	if w.err != nil {
		return Summary{}, w.err
	}
	return w.tally.summary(), nil
}

// abort leaves the archive in the middle of an entry, because GNU tar accepts one that stops between entries. It returns the cause.
func (w *writer) abort(cause error) error {
	if w.err != nil {
		return w.err
	}

	if w.owed == 0 {
		w.put(appendRecords(nil, typeRecords, []byte{0})[:blockSize])
	}
	w.flush()
	return errors.Join(cause, w.err)
}

func (w *writer) write(data []byte) {
	start := 0
	for start < len(data) {
		room := w.room(int64(len(data) - start))
		start += copy(room, data[start:])
		w.buffer = w.buffer[:len(w.buffer)+len(room)]
		w.tally.hash(room)
	}
}

// put is like write, for the bytes that the checksum does not cover.
func (w *writer) put(data []byte) {
	before := w.tally
	w.write(data)
	w.tally = before
}

func (w *writer) flush() {
	if w.err == nil {
		_, err := w.to.Write(w.buffer)
		w.err = failed("write the archive", err)
	}
	w.buffer = w.buffer[:0]
}
