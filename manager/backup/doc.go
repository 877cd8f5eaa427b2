// Package backup makes encrypted backups of a cluster. A backup has the whole replicated state at one revision:
// the objects with their secrets and keys, the change log, earlier versions, requests and members.
//
//	size, err := backup.Create("prod.backup", recipients, func(w io.Writer) error {
//		return backup.Write(w, header, store.Image())
//	})
//
// Schedule makes backups at an interval, and manager.Restore creates a cluster from one.
//
// Managers send backups with GetBackup (see Sender), and the caller encrypts what it receives. So a passphrase never leaves
// the caller's machine, and a manager needs no room on its disk.
//
// # Format
//
// A file is encrypted with age (age-encryption.org/v1), which also protects each byte against changes. Decrypted, it is
//
//	backup      "HOLDFAST BACKUP\n" frame...
//
//	frame
//	0    4      length of the body, little-endian
//	4    1      kind
//	5           the body
//
//	kind        body
//	1 header    holdfast.v1.BackupHeader; the first frame, and only that
//	2 section   the name of a section
//	3 record    a record of that section
//	4 end       SHA-256 of everything before this frame, after which there is nothing
//
// The sections and records are those of a snapshot of the store. The beginning and the header's frame will stay as they are in
// later formats.
package backup
