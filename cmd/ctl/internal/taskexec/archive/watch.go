package archive

import (
	"archive/tar"
	"bufio"
	"compress/bzip2"
	"compress/gzip"
	"io"
)

// Watch returns a reader that passes an archive on unchanged, and has another goroutine call each with the names of its entries. The
// archive may be compressed with gzip or bzip2. The caller must call finish, which waits for the calls of each, and fails if the names
// could not be read.
func Watch(r io.Reader, each func(name string)) (_ io.Reader, finish func() error) {
	seen, copied := io.Pipe()
	done := make(chan error, 1)
	go func() {
		err := list(bufio.NewReader(seen), each)
		io.Copy(io.Discard, seen) //nolint:errcheck // the pipe ends without an error, and the caller's reads must not block
		done <- err
	}()
	return io.TeeReader(r, copied), func() error {
		copied.Close() //nolint:errcheck // a pipe does not fail
		return <-done
	}
}

func list(r *bufio.Reader, each func(name string)) error {
	plain, err := decompressed(r)
	if err != nil {
		return err
	}
	for in := tar.NewReader(plain); ; {
		h, err := in.Next()
		if err == io.EOF { // a wrapped EOF is a failure
			return nil
		}
		if err != nil {
			return err
		}
		each(h.Name)
	}
}

func decompressed(r *bufio.Reader) (io.Reader, error) {
	switch magic, _ := r.Peek(3); string(magic) { // the tar reader reports an archive that is shorter
	case "\x1f\x8b\x08":
		return gzip.NewReader(r)
	case "BZh":
		return bzip2.NewReader(r), nil
	}
	return r, nil
}
