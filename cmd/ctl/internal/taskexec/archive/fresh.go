package archive

import (
	"archive/tar"
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// freshDirectories are those that an extraction has created. They have no older files to protect, so a file needs no temporary name there.
// The current one stays open, because os.Root opens each element of a path again for every call.
type freshDirectories struct {
	names       map[string]bool
	currentName string
	current     *os.Root
}

// enter returns a directory below root, or nil if it is not fresh or cannot be opened.
func (d *freshDirectories) enter(root *os.Root, name string) *os.Root {
	if name != d.currentName {
		d.leave()
		if d.names[name] {
			d.current, _ = root.OpenRoot(name) // the caller's other way meets the same error
		}
		d.currentName = name
	}
	return d.current
}

func (d *freshDirectories) leave() {
	if d.current != nil {
		d.current.Close() //nolint:errcheck,gosec // closing a directory loses nothing
	}
	d.currentName, d.current = "", nil
}

// writeFresh writes a regular file that is new in a fresh directory. For any other entry, it reads nothing and reports false.
func (x *extraction) writeFresh(name string, h *tar.Header) (bool, error) {
	dir, base := x.fresh.enter(x.root, filepath.Dir(name)), filepath.Base(name)
	if dir == nil || h.Typeflag != tar.TypeReg {
		return false, nil
	}
	f, err := dir.OpenFile(base, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return false, nil //nolint:nilerr // an archive may have a name twice
	}

	if err := x.fill(f, dir, base, h); err != nil {
		return true, fmt.Errorf("write %s: %w", filepath.Join(x.root.Name(), name), errors.Join(err, dir.Remove(base)))
	}
	return true, nil
}
