package manager

import (
	"os"
	"testing"

	"holdfast/errkind"
	"holdfast/internal/manager/recovery"
	"holdfast/internal/model/backupfile"
	"holdfast/internal/testsupport/compat"
)

func TestReleasedBackupWithPassphrase(t *testing.T) {
	forEachFixture(t, "passphrase-backup", func(t *testing.T, f compat.Fixture, dir fixtureDir) {
		noError(t, os.WriteFile(dir.file("wrong"), []byte("another passphrase\n"), 0o600))
		wrong, err := backupfile.Keys{PassphraseFile: dir.file("wrong")}.Identities()
		noError(t, err)
		if _, _, err := recovery.ReadBackup(dir.file("backup"), wrong); !errkind.Is(err, errkind.NotAllowed) {
			t.Errorf("with a wrong passphrase: %v", err)
		}

		checkPassphraseBackup(t, f, dir)
	})
}

// Release 0.2.0 took the byte order mark of a file for a part of the passphrase.
func TestReleasedBackupWithByteOrderMark(t *testing.T) {
	forEachFixture(t, "marked-passphrase-backup", checkPassphraseBackup)
}

func checkPassphraseBackup(t *testing.T, f compat.Fixture, dir fixtureDir) {
	identities, err := backupfile.Keys{PassphraseFile: dir.file("passphrase")}.Identities()
	noError(t, err)
	s, madeAt, err := recovery.ReadBackup(dir.file("backup"), identities)
	noError(t, err)
	saved := dumpStore(t, s, s.Status().Revision)
	f.Compare(t, saved.all())

	atTime(t, madeAt, func(t *testing.T) {
		_, err := Restore(dir.state(), "127.0.0.1:0", "manager1", dir.file("backup"), identities, func(Kept) error { return nil })
		noError(t, err)
	})
	restored := replayed(t, dir)
	compat.Includes(t, restored.all(), record{"objects": saved.objects(), "versions": saved.versions(), "releases": saved.releases()})
	checkWritable(t, dir, restored)
}
