package archive

import (
	"archive/tar"
	"fmt"
	"io"
	"path"
	"strings"
)

// Omit copies the archive of a directory without some of its entries. The names are relative to the top directory, and use slashes.
// Omit reads r to its end, because only the end of a stream says whether the archive is complete.
func Omit(w io.Writer, r io.Reader, omits func(name string) bool) error {
	in, out := tar.NewReader(r), tar.NewWriter(w)
	buffer := make([]byte, bufferSize)
	for {
		h, err := in.Next()
		if err == io.EOF { // a wrapped EOF is a failure
			break
		}
		if err != nil {
			return fmt.Errorf("read the archive: %w", err)
		}
		_, name, _ := strings.Cut(h.Name, "/")
		if omits(path.Clean(name)) {
			continue
		}
		h.Format = tar.FormatPAX // it can hold whatever the reader has accepted
		if err := out.WriteHeader(h); err != nil {
			return err
		}
		if _, err := io.CopyBuffer(out, in, buffer); err != nil { //nolint:gosec // nothing is decompressed
			return err
		}
	}
	if _, err := io.Copy(io.Discard, r); err != nil {
		return err
	}
	return out.Close()
}
