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

// maxLocalLinks ends a loop of links. It is the limit of filepath.EvalSymlinks.
const maxLocalLinks = 255

// checkNoCopiedLink fails if a local path leads through a symbolic link that a copy has created. That link may be any element of the path,
// or of the target of one of the user's own links. The check ends at the first element that does not exist.
//
// The exception is a link such as app/current/, which is followed by a slash and stays below its own directory.
func checkNoCopiedLink(destination string) error {
	if !archive.MarksLinks {
		return nil
	}
	dir, rest := enter(".", destination) // dir never contains a link
	for followed := 0; rest != ""; {
		name, after, hasSlash := strings.Cut(rest, "/")
		next := filepath.Join(dir, name)
		info, err := os.Lstat(next)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return nil
		case err != nil:
			return fmt.Errorf("could not use the destination: %w", err)
		case info.Mode()&fs.ModeSymlink == 0:
			dir, rest = next, after
			continue
		case archive.IsCopiedLink(info) && !leadsBelow(dir, name):
			return errCopiedLink(next).WithHint("remove it, or check where it points and name its target")
		case archive.IsCopiedLink(info) && !hasSlash:
			return errCopiedLink(next).WithHint("to copy into the linked directory, end the path with a slash")
		case followed == maxLocalLinks:
			return errLink(next).WithHint("it is part of a loop; remove it, or choose another destination")
		}
		target, err := os.Readlink(next)
		if err != nil {
			return fmt.Errorf("could not use the destination: %w", err)
		}
		dir, rest = enter(dir, target+strings.TrimPrefix(rest, name))
		followed++
	}
	return nil
}

// leadsBelow reports whether a link in dir leads to a directory below dir, without leaving dir on the way.
func leadsBelow(dir, link string) bool {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return false
	}
	defer root.Close() //nolint:errcheck // nothing was written

	top, topErr := root.Stat(".")
	target, err := root.Stat(link)
	return topErr == nil && err == nil && target.IsDir() && !os.SameFile(top, target)
}

func errCopiedLink(path string) *errkind.Error {
	return errkind.New(errkind.Refused, "%s is a symbolic link that an earlier copy has created", path)
}

// enter returns the directory in which a path begins if it is given in dir, and the rest of the path.
func enter(dir, path string) (start, rest string) {
	if rest, isAbsolute := strings.CutPrefix(path, "/"); isAbsolute {
		return "/", rest
	}
	return dir, path
}
