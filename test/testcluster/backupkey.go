package testcluster

import (
	"os"
	"path/filepath"
	"testing"

	"filippo.io/age"
)

// BackupKey encrypts backups. A passphrase would cost a second and 256 MiB each time that it is used.
type BackupKey struct {
	Recipient    string // the public key
	IdentityFile string // has the private key
}

// NewBackupKey generates a key, whose file is removed when the test ends.
func NewBackupKey(t testing.TB) BackupKey {
	t.Helper()
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	key := BackupKey{Recipient: identity.Recipient().String(), IdentityFile: filepath.Join(ShortDir(t), "key.txt")}
	if err := os.WriteFile(key.IdentityFile, []byte(identity.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	return key
}
