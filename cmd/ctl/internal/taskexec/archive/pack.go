// Package archive converts between local files and the tar archives in which Docker's API copies files.
package archive

import (
	"archive/tar"
	"bufio"
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
)

// bufferSize is the size of the pieces in which files are read and written. io.Copy would allocate a smaller buffer for each file.
const bufferSize = 256 << 10

// Pack writes a file or a directory as an archive in which it has the given name. With the name ".", the archive holds only the contents of
// the directory. The files belong to root. Symbolic links are not followed, and skipped is called for sockets, devices and pipes.
func Pack(w io.Writer, source, name string, skipped func(path string)) error {
	buffered := bufio.NewWriterSize(w, bufferSize)
	out, buffer := tar.NewWriter(buffered), make([]byte, bufferSize)
	err := filepath.WalkDir(source, func(at string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		below, err := filepath.Rel(source, at)
		entry := path.Join(name, filepath.ToSlash(below))
		switch {
		case err != nil, entry == ".":
			return err
		case d.Type()&^(fs.ModeDir|fs.ModeSymlink) != 0:
			skipped(at)
			return nil
		}
		return add(out, at, entry, d, buffer)
	})
	if err != nil {
		return err
	}
	if err := out.Close(); err != nil {
		return err
	}
	return buffered.Flush()
}

func add(out *tar.Writer, at, name string, d fs.DirEntry, buffer []byte) error {
	info, err := d.Info()
	if err != nil {
		return err
	}
	link := ""
	if d.Type() == fs.ModeSymlink {
		if link, err = os.Readlink(at); err != nil {
			return err
		}
	}
	h, err := tar.FileInfoHeader(info, link)
	if err != nil {
		return err
	}
	h.Name, h.Uid, h.Gid, h.Uname, h.Gname = name, 0, 0, "", ""
	if !d.Type().IsRegular() {
		return out.WriteHeader(h)
	}
	f, err := os.Open(at)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := out.WriteHeader(h); err != nil {
		return err
	}
	if n, err := io.CopyBuffer(out, io.LimitReader(f, h.Size), buffer); n < h.Size {
		return fmt.Errorf("read %s: %w", at, cmp.Or(err, io.EOF))
	}
	return nil
}
