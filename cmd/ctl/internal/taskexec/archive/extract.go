package archive

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"holdfast/internal/model/id"
)

// Extract writes the file or directory in an archive to target, whatever name it has in the archive. A directory is merged into an existing
// one. isDir says which of the two the caller has chosen the target for. skipped is called for devices and pipes.
//
// The archive comes from a container, so it is not trusted. Nothing outside target is written, not even through links. The files belong to
// the current user, and lose their setuid and setgid bits. Symbolic links are marked for IsCopiedLink.
func Extract(r io.Reader, target string, isDir bool, skipped func(name string)) error {
	in := tar.NewReader(r)
	top, err := in.Next()
	if err != nil {
		return fmt.Errorf("read the archive: %w", err)
	}
	x := &extraction{in: in, skipped: skipped, buffer: make([]byte, bufferSize), fresh: freshDirectories{names: map[string]bool{}}}
	if isDir != (top.Typeflag == tar.TypeDir) {
		return errors.New("the type of the source has changed during the copy")
	}
	if !isDir {
		return x.single(top, target)
	}
	err = os.Mkdir(target, 0o700)
	if err == nil {
		x.noteCreated(".", top)
	} else if !errors.Is(err, fs.ErrExist) {
		return err
	}
	info, err := os.Lstat(target)
	if err != nil {
		return err
	}
	if !info.IsDir() { // OpenRoot would follow a link
		return fmt.Errorf("%s is not a directory", target)
	}
	if x.root, err = os.OpenRoot(target); err != nil {
		return err
	}
	defer x.root.Close()
	defer x.fresh.leave()
	return errors.Join(x.rest(), x.finishDirectories())
}

type extraction struct {
	in      *tar.Reader
	root    *os.Root
	skipped func(name string)
	created []directory
	fresh   freshDirectories
	buffer  []byte
}

type directory struct {
	name   string
	header *tar.Header
}

func (x *extraction) noteCreated(name string, h *tar.Header) {
	x.created = append(x.created, directory{name, h})
	x.fresh.names[name] = true
}

// single writes an archive that holds one file. It ignores any further entries, which could only be meant for the target's neighbors.
func (x *extraction) single(h *tar.Header, target string) (err error) {
	if h.Typeflag == tar.TypeLink {
		return errors.New("the archive begins with a hard link")
	}
	if x.root, err = os.OpenRoot(filepath.Dir(target)); err != nil {
		return err
	}
	defer x.root.Close()
	return x.write(filepath.Base(target), h)
}

// rest writes the entries that follow the top directory.
func (x *extraction) rest() error {
	for {
		h, err := x.in.Next()
		if err == io.EOF { //nolint:errorlint // a wrapped EOF is a failure
			return nil
		}
		if err != nil {
			return fmt.Errorf("read the archive: %w", err)
		}
		name, err := belowTop(h.Name)
		if err == nil {
			err = x.write(name, h)
		}
		if err != nil {
			return err
		}
	}
}

// belowTop returns the path of an entry relative to the archive's top directory.
func belowTop(entry string) (string, error) {
	_, name, _ := strings.Cut(entry, "/")
	local := filepath.Clean(filepath.FromSlash(name)) // filepath.Localize would refuse names that are not UTF-8
	if !filepath.IsLocal(local) || local == "." {
		return "", fmt.Errorf("the archive contains %q, which is not inside the copied directory", entry)
	}
	return local, nil
}

func (x *extraction) write(name string, h *tar.Header) error {
	if isWritten, err := x.writeFresh(name, h); isWritten {
		return err
	}

	existing, err := x.root.Lstat(name)
	exists, isDir := err == nil, h.Typeflag == tar.TypeDir
	switch {
	case exists && existing.IsDir() && isDir:
		return nil
	case exists && existing.IsDir() != isDir:
		return fmt.Errorf("%s cannot be replaced, because only one of the two is a directory", filepath.Join(x.root.Name(), name))
	case isDir:
		if err := x.root.Mkdir(name, 0o700); err != nil {
			return err
		}
		x.noteCreated(name, h)
		return nil
	case !slices.Contains([]byte{tar.TypeReg, tar.TypeSymlink, tar.TypeLink}, h.Typeflag):
		x.skipped(h.Name)
		return nil
	}
	// Renaming keeps the old file if the copy fails, and replaces a link instead of writing through it.
	temporary := filepath.Join(filepath.Dir(name), ".ctl-cp-"+id.New())
	defer x.root.Remove(temporary) //nolint:errcheck // it is usually gone
	if err := x.create(temporary, h); err != nil {
		return fmt.Errorf("write %s: %w", filepath.Join(x.root.Name(), name), err)
	}
	return x.root.Rename(temporary, name)
}

func (x *extraction) create(name string, h *tar.Header) error {
	switch h.Typeflag {
	case tar.TypeSymlink:
		if err := x.root.Symlink(h.Linkname, name); err != nil {
			return err
		}
		if err := x.mark(name); err != nil {
			return err
		}
		return x.checkMarked(name)
	case tar.TypeLink:
		other, err := belowTop(h.Linkname)
		if err != nil {
			return err
		}
		if err := x.root.Link(other, name); err != nil {
			return err
		}
		return x.checkMarked(name)
	}
	f, err := x.root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	return x.fill(f, x.root, name, h)
}

// fill writes and closes the file that has a name in dir.
func (x *extraction) fill(f *os.File, dir *os.Root, name string, h *tar.Header) error {
	_, err := io.CopyBuffer(struct{ io.Writer }{f}, x.in, x.buffer) // f.ReadFrom would ignore the buffer
	if err = errors.Join(err, f.Chmod(h.FileInfo().Mode().Perm()), f.Close()); err != nil {
		return err
	}
	return dir.Chtimes(name, h.ModTime, h.ModTime)
}

func (x *extraction) setAttributes(name string, h *tar.Header) error {
	return errors.Join(x.root.Chtimes(name, h.ModTime, h.ModTime), x.root.Chmod(name, h.FileInfo().Mode().Perm()))
}

// finishDirectories sets the attributes of the new directories. That must come last, because a directory may be read-only.
func (x *extraction) finishDirectories() error {
	for _, d := range slices.Backward(x.created) {
		if err := x.setAttributes(d.name, d.header); err != nil {
			return err
		}
	}
	return nil
}
