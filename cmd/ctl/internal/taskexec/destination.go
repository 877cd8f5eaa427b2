package taskexec

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"holdfast/cmd/ctl/internal/taskexec/archive"
	"holdfast/errkind"
)

// localTarget returns the path that a copied file or directory gets. It never depends on a name that the container has sent.
//
// An earlier copy may have left a link that points anywhere, so checkNoCopiedLink comes first, and the target must not be a link. The
// user's own link to a directory is followed for a regular file, or if the destination ends with a separator.
func localTarget(destination, name string, source fs.FileMode) (string, error) {
	if err := checkNoCopiedLink(destination); err != nil {
		return "", err
	}
	isDir := source.IsDir()
	switch info, err := os.Lstat(destination); {
	case errors.Is(err, fs.ErrNotExist):
		return newTarget(destination, isDir)
	case err != nil:
		return "", fmt.Errorf("could not use the destination: %w", err)
	case info.Mode()&fs.ModeSymlink != 0:
		return targetBehindLink(destination, name, source)
	case info.IsDir():
		return targetInside(destination, name)
	case !info.Mode().IsRegular():
		return "", errkind.New(errkind.Invalid, "%s is neither a directory nor a regular file", destination)
	case isDir:
		return "", errkind.New(errkind.Invalid, "a directory cannot be copied onto the file %s", destination)
	}
	return filepath.EvalSymlinks(destination)
}

// targetBehindLink returns the target for a destination that is a symbolic link without the mark of a copy. A copy may have left it
// nevertheless, so only a regular file is copied through the link: that writes one name, which the user has chosen.
func targetBehindLink(link, name string, source fs.FileMode) (string, error) {
	info, err := os.Stat(link)
	if leadsToDirectory := err == nil && info.IsDir(); leadsToDirectory && source.IsRegular() && archive.MarksLinks {
		return targetInside(link, name)
	}
	return "", errLink(link).WithHint("remove it, or name its target; to copy into a linked directory, end the path with a slash")
}

// newTarget returns the target for a destination that does not exist.
func newTarget(destination string, isDir bool) (string, error) {
	trimmed := destination
	for namesDirectory(trimmed) {
		trimmed = trimmed[:len(trimmed)-1]
	}
	if trimmed != destination && !isDir {
		return "", errNoDirectory(destination)
	}
	// The parent is resolved instead of cleaned, because cleaning would turn "missing/../link" into a path that exists.
	parent, name := filepath.Split(trimmed)
	return targetInside(parent+".", name)
}

// namesDirectory reports whether a path ends with "/" or "/.".
func namesDirectory(path string) bool {
	path = strings.TrimSuffix(path, ".")
	return path != "" && os.IsPathSeparator(path[len(path)-1])
}

// targetInside returns the path of a name in a directory.
func targetInside(dir, name string) (string, error) {
	resolved, err := filepath.EvalSymlinks(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return "", errNoDirectory(strings.TrimSuffix(dir, "."))
	}
	if err != nil {
		return "", fmt.Errorf("could not use the destination: %w", err)
	}
	target := filepath.Join(resolved, name)
	info, err := os.Lstat(target)
	if err == nil && info.Mode()&fs.ModeSymlink != 0 {
		return "", errLink(target).WithHint("remove it, or choose another destination")
	}
	return target, nil
}

func errLink(path string) *errkind.Error {
	return errkind.New(errkind.Refused, "%s is a symbolic link", path)
}

func errNoDirectory(path string) error {
	return errkind.New(errkind.NotFound, "the directory %s does not exist", path)
}
