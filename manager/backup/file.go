package backup

import (
	"io"

	"filippo.io/age"

	"holdfast/api/holdfast"
	"holdfast/internal/recovery/backupfile"
	"holdfast/manager/state"
)

type (
	// Reader reads a backup that is decrypted. It implements state.SectionReader, so the store can load the backup.
	Reader = backupfile.Reader
	// File is a backup in a file.
	File = backupfile.File
	// Contents describes what is in a backup.
	Contents = backupfile.Contents
	// Keys say how to decrypt a backup.
	Keys = backupfile.Keys
)

// Write writes a backup of an image. It sets the header's format and revision.
func Write(to io.Writer, h holdfast.BackupHeader, image state.Image) error {
	h.Revision = image.Applied().Revision
	return backupfile.Write(to, h, func(w *backupfile.Writer) error { return image.Save(w) })
}

// NewReader reads the beginning of a backup.
func NewReader(from io.Reader) (*Reader, error) { return backupfile.NewReader(from) }

// Receive returns the bytes of a backup that a manager sends.
func Receive(stream holdfast.Cluster_GetBackupClient) io.Reader { return backupfile.Receive(stream) }

// Create writes a file with what write writes, encrypted for each of the recipients, and returns its size. Only the user can
// read it. It gets its name, and replaces an older file, only once it is complete and on the disk.
func Create(path string, to []age.Recipient, write func(io.Writer) error) (size int64, err error) {
	return backupfile.Create(path, to, write)
}

// Open opens a backup with the first identity that fits, and reads its header.
func Open(path string, with ...age.Identity) (*File, error) { return backupfile.Open(path, with...) }

// Recipients returns those who shall be able to read a backup: keys that begin with age1, and those in files, one a line.
func Recipients(keys, files []string) ([]age.Recipient, error) {
	return backupfile.Recipients(keys, files)
}

// ReadPassphrase reads a passphrase from a file. Space around it does not count.
func ReadPassphrase(file string) (string, error) { return backupfile.ReadPassphrase(file) }
