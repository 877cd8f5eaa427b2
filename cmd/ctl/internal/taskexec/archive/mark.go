package archive

import (
	"fmt"
	"io/fs"
	"time"
)

// markSeconds is the modification time of every symbolic link that Extract creates: 1991-01-01 00:00:00 UTC. A container chooses where
// such a link points, so a later copy must be able to tell it from the user's own links. The time is the only attribute that a user can set
// on a link on all Unix systems, and mv, cp -a and tar preserve it.
const markSeconds = 662688000

// IsCopiedLink reports whether a file is a symbolic link that Extract has created. Its result is meaningful only if MarksLinks is true.
func IsCopiedLink(info fs.FileInfo) bool {
	return info.Mode()&fs.ModeSymlink != 0 && info.ModTime().Equal(time.Unix(markSeconds, 0))
}

// checkMarked fails if a new entry is a symbolic link without the mark. A file system may ignore the time of a link. And with a hard link,
// an archive could give one of the user's own links another name.
func (x *extraction) checkMarked(name string) error {
	info, err := x.root.Lstat(name)
	if err != nil {
		return err
	}
	if MarksLinks && info.Mode()&fs.ModeSymlink != 0 && !IsCopiedLink(info) {
		return fmt.Errorf("the symbolic link cannot be marked as copied, so a later copy might follow it; %s", useArchive)
	}
	return nil
}

const useArchive = `to get a tar archive instead, use "-" as the destination`
