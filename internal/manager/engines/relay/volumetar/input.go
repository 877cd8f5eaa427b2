//go:build linux

package volumetar

import (
	"bytes"
	"errors"
	"io"
)

// input hands out the bytes of an archive without copying them, and adds them to the checksum.
type input struct {
	from   io.Reader
	buffer []byte
	unread []byte // a part of buffer
	err    error  // what ended the input
	tally  tally
}

// fill reads until n bytes are at hand, and reports false if the input ends before that. n must not exceed the buffer.
func (in *input) fill(n int) bool {
	if len(in.unread) >= n {
		return true
	}

	have := copy(in.buffer, in.unread)
	for have < n && in.err == nil {
		var got int
		got, in.err = in.from.Read(in.buffer[have:])
		have += got
	}
	in.unread = in.buffer[:have]
	return have >= n
}

// failure returns the reason why fill has reported false.
func (in *input) failure() error {
	if errors.Is(in.err, io.EOF) || errors.Is(in.err, io.ErrUnexpectedEOF) {
		return truncated()
	}
	return failed("read the archive", in.err)
}

// take returns the next n bytes, or as many as the buffer holds. They are valid until the next call.
func (in *input) take(n int64) ([]byte, error) {
	size := int(min(n, int64(len(in.buffer))))
	if !in.fill(size) {
		return nil, in.failure()
	}

	data := in.unread[:size]
	in.unread = in.unread[size:]
	in.tally.hash(data)
	return data, nil
}

func (in *input) takeBlock() (*block, error) {
	data, err := in.take(blockSize)
	if err != nil {
		return nil, err
	}
	return (*block)(data), nil
}

// isAtEnd reports whether the input has ended regularly.
func (in *input) isAtEnd() bool {
	return in.err == io.EOF //nolint:errorlint // an error that wraps io.EOF is a broken connection
}

// skipZeros reads the rest of the input, which may only be padding.
func (in *input) skipZeros() error {
	for in.fill(1) {
		if !isZero(in.unread) {
			return damaged("data follows its end")
		}
		in.unread = nil
	}
	if in.isAtEnd() {
		return nil
	}
	return in.failure()
}

// checkFormat explains input that does not start like a tar archive.
func (in *input) checkFormat() error {
	hasBlock := in.fill(blockSize)
	start := in.unread
	switch {
	case hasBlock && (*block)(start).isSealed():
		return nil
	case !hasBlock && !in.isAtEnd():
		return in.failure()
	case len(start) == 0:
		return ArchiveError{"the input is empty; supply a tar archive"}
	case isZero(start[:min(len(start), blockSize)]):
		// An archive without entries looks the same, but a file that lost its contents in a crash is more likely.
		return ArchiveError{"the input starts with zeros instead of a file; supply a tar archive that is not empty"}
	case !hasBlock && bytes.HasPrefix(globalComment(markComment), start):
		return truncated()
	}

	for _, format := range []struct{ magic, reason string }{
		{"\x1f\x8b", "compressed with gzip; pipe it through gzip -dc"},
		{"\x28\xb5\x2f\xfd", "compressed with zstd; pipe it through zstd -dc"},
		{"\xfd7zXZ\x00", "compressed with xz; pipe it through xz -dc"},
		{"BZh", "compressed with bzip2; pipe it through bzip2 -dc"},
		{"\x04\x22\x4d\x18", "compressed with lz4; pipe it through lz4 -dc"},
		{"PK\x03\x04", "a zip archive; extract it, and pack its files with tar"},
		{"age-encryption.org/", "encrypted with age; pipe it through age --decrypt"},
		{"-----BEGIN AGE ENCRYPTED FILE-----", "encrypted with age; pipe it through age --decrypt"},
	} {
		if bytes.HasPrefix(start, []byte(format.magic)) {
			return ArchiveError{"the input is " + format.reason}
		}
	}
	return ArchiveError{"the input is not a tar archive, or its start is damaged; check it with tar -t"}
}
