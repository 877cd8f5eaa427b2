package storage

import (
	"errors"
	"fmt"
	"io"
)

// ReadIdentity returns the identity of the member that the log in dir belongs to. It reads only the header of
// the newest segment and does not check the rest of the log.
func ReadIdentity(d Dir) (id Identity, err error) {
	numbers, _, err := listSegments(d)
	if err != nil {
		return id, err
	}
	if len(numbers) == 0 {
		return id, fmt.Errorf("%s: %w", logDir(d.Path), ErrNoLog)
	}
	path := segmentPath(d, numbers[len(numbers)-1])
	f, err := d.FS.Open(path)
	if err != nil {
		return id, fmt.Errorf("raft log: %w", err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	header := make([]byte, segmentHeaderSize)
	n, err := io.ReadFull(f, header)
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		return id, fmt.Errorf("read %s: %w", path, err)
	}
	h, err := decodeSegmentHeader(path, header[:n])
	if err != nil {
		return id, err
	}
	return h.identity, nil
}
