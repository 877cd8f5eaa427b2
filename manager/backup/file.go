package backup

import (
	"io"

	"filippo.io/age"

	"holdfast/api/holdfast"
	"holdfast/internal/model/backupfile"
	"holdfast/manager/state"
)

// Write writes a backup of an image. It sets the header's format and revision.
func Write(to io.Writer, h holdfast.BackupHeader, image state.Image) error {
	h.Revision = image.Applied().Revision
	return backupfile.Write(to, h, func(w *backupfile.Writer) error { return image.Save(w) })
}

// Create writes a file with what write writes, encrypted for each of the recipients, and returns its size. Only the user can
// read it. It gets its name, and replaces an older file, only once it is complete and on the disk.
func Create(path string, to []age.Recipient, write func(io.Writer) error) (size int64, err error) {
	return backupfile.Create(path, to, write)
}
