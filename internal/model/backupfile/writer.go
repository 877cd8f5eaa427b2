// Package backupfile reads and writes backups, without any server code. Package backup describes the format.
package backupfile

import (
	"bufio"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash"
	"io"

	"holdfast/api/holdfast"
)

const (
	magic  = "HOLDFAST BACKUP\n"
	format = 1

	frameHeader  = 1
	frameSection = 2
	frameRecord  = 3
	frameEnd     = 4

	frameHeadSize = 5
	maxBody       = 16 << 20 // as in snapshots
	bufferSize    = 256 << 10
)

// The sections of a snapshot. Package state describes them.
const (
	SectionHeader   = "header"
	SectionObjects  = "objects"
	SectionLog      = "log"
	SectionVersions = "versions"
	SectionRequests = "requests"
)

// Write writes a backup with the sections that save writes. It sets the header's format.
func Write(to io.Writer, h holdfast.BackupHeader, save func(*Writer) error) error {
	h.Format = format
	head, err := h.Marshal()
	if err != nil {
		return err
	}
	w := &Writer{out: bufio.NewWriterSize(to, bufferSize), sum: sha256.New()}
	if err := w.write([]byte(magic)); err != nil {
		return err
	}
	if err := w.frame(frameHeader, head); err != nil {
		return err
	}
	if err := save(w); err != nil {
		return err
	}
	if err := w.frame(frameEnd, w.sum.Sum(nil)); err != nil {
		return err
	}
	return w.out.Flush()
}

// Writer implements state.SectionWriter.
type Writer struct {
	out *bufio.Writer
	sum hash.Hash // of everything before the next frame
}

// Section implements state.SectionWriter.
func (w *Writer) Section(name string) error { return w.frame(frameSection, []byte(name)) }

// Record implements state.SectionWriter.
func (w *Writer) Record(b []byte) error { return w.frame(frameRecord, b) }

func (w *Writer) frame(kind byte, body []byte) error {
	if len(body) > maxBody {
		return fmt.Errorf("a record of %d bytes exceeds %d", len(body), maxBody)
	}
	var head [frameHeadSize]byte
	binary.LittleEndian.PutUint32(head[:], uint32(len(body)))
	head[4] = kind
	if err := w.write(head[:]); err != nil {
		return err
	}
	return w.write(body)
}

func (w *Writer) write(b []byte) error {
	w.sum.Write(b)
	_, err := w.out.Write(b)
	return err
}
