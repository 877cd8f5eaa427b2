package archive

import (
	"archive/tar"
	"bufio"
	"compress/bzip2"
	"compress/gzip"
	"io"
)

// List calls each with the names of an archive's entries. The archive may be compressed with gzip or bzip2.
func List(r io.Reader, each func(name string)) error {
	plain, err := decompressed(bufio.NewReader(r))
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
