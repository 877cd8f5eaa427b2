package logsort

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
)

// maxBatches bounds the size of the file, and the memory that merging needs.
const maxBatches = 64

// batchFile keeps sorted batches in a temporary file, which it creates for the first one.
type batchFile struct {
	dir     string // empty for the system's default
	file    *os.File
	hasName bool
	ends    []int64 // the offset at which each batch ends
}

// add appends a batch. If it fails, the earlier batches can still be read.
func (f *batchFile) add(entries []entry) (err error) {
	if len(f.ends) == maxBatches {
		return fmt.Errorf("the temporary file has reached its limit of %d MiB", maxBatches*maxMemory>>20)
	}
	if f.file == nil {
		if f.file, err = os.CreateTemp(f.dir, "ctl-logs-"); err != nil {
			return err
		}
		// Logs can be confidential, so they must not stay on the disk if ctl is killed. Windows cannot remove an open file.
		f.hasName = os.Remove(f.file.Name()) != nil
	}

	w := bufio.NewWriter(f.file)
	for _, e := range entries {
		if err := binary.Write(w, binary.BigEndian, []int64{e.time, e.source, int64(len(e.message))}); err != nil {
			return err
		}
		if _, err := w.Write(e.message); err != nil {
			return err
		}
	}
	if err := w.Flush(); err != nil {
		return err
	}

	end, err := f.file.Seek(0, io.SeekCurrent)
	if err == nil {
		f.ends = append(f.ends, end)
	}
	return err
}

// batches returns the batches in the order in which they were added.
func (f *batchFile) batches() (all []batch) {
	var start int64
	for _, end := range f.ends {
		r := bufio.NewReader(io.NewSectionReader(f.file, start, end-start))
		all = append(all, func() (entry, error) { return readEntry(r) })
		start = end
	}
	return all
}

func readEntry(r io.Reader) (entry, error) {
	var header [3]int64
	if err := binary.Read(r, binary.BigEndian, header[:]); err != nil {
		return entry{}, err
	}

	e := entry{key{time: header[0], source: header[1]}, make([]byte, header[2])}
	_, err := io.ReadFull(r, e.message)
	return e, err
}

// close removes all batches. The batchFile can then be used again.
func (f *batchFile) close() error {
	if f.file == nil {
		return nil
	}

	err := f.file.Close()
	if f.hasName {
		err = errors.Join(err, os.Remove(f.file.Name()))
	}
	*f = batchFile{dir: f.dir}
	return err
}
