//go:build unix

package archive

import (
	"fmt"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// MarksLinks says whether Extract marks the symbolic links that it creates on this system.
const MarksLinks = true

// mark gives a symbolic link the time by which IsCopiedLink recognizes it. Root.Chtimes would follow the link.
func (x *extraction) mark(name string) error {
	dir, err := x.root.Open(filepath.Dir(name))
	if err != nil {
		return err
	}
	defer dir.Close()
	times := []unix.Timespec{{Sec: markSeconds}, {Sec: markSeconds}}
	if err := unix.UtimesNanoAt(int(dir.Fd()), filepath.Base(name), times, unix.AT_SYMLINK_NOFOLLOW); err != nil {
		return fmt.Errorf("the symbolic link cannot be marked as copied: %w; %s", err, useArchive)
	}
	return nil
}
