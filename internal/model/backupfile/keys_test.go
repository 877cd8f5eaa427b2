package backupfile_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"filippo.io/age"

	"holdfast/internal/model/backupfile"
)

func TestKeysAsPeopleSaveThem(t *testing.T) {
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	withPassphrase := func(text string) age.Recipient {
		r, err := age.NewScryptRecipient(text)
		if err != nil {
			t.Fatal(err)
		}
		r.SetWorkFactor(1)
		return r
	}
	for name, c := range map[string]struct {
		to    age.Recipient
		file  string
		opens bool
	}{
		"BOM and CRLF":          {withPassphrase("some words"), "\uFEFFsome words\r\n", true},
		"UTF-16":                {withPassphrase("ab"), "\xff\xfea\x00b\x00\r\x00\n\x00", true},
		"as 0.2.0 has read BOM": {withPassphrase("\uFEFFsome words"), "\uFEFFsome words\r\n", true},
		"random bytes":          {withPassphrase("ab\x00\xff\rc"), "ab\x00\xff\rc\n", true},
		"as 0.8.0 has read little-endian UTF-16 without a mark": {withPassphrase("ab"), "a\x00b\x00\r\x00\n\x00", true},
		"as 0.8.0 has read big-endian UTF-16 without a mark":    {withPassphrase("a\nb"), "\x00a\x00\r\x00b", true},
		"as 0.8.0 has read random bytes with a CR":              {withPassphrase("\x80\n\x81"), "\x80\r\x81", true},
		"as 0.8.0 has read random bytes with a CRLF":            {withPassphrase("\x80\n\x81"), "\x80\r\n\x81", true},

		"another one":       {withPassphrase("some words"), "\uFEFFother words", false},
		"a key with spaces": {key.Recipient(), "\uFEFF# created\r\n " + key.String() + " \r\n", true},
	} {
		file := filepath.Join(t.TempDir(), "key")
		if err := os.WriteFile(file, []byte(c.file), 0o600); err != nil {
			t.Fatal(err)
		}
		keys := backupfile.Keys{PassphraseFile: file}
		if _, isKey := c.to.(*age.X25519Recipient); isKey {
			keys = backupfile.Keys{IdentityFile: file}
		}
		var encrypted bytes.Buffer
		w, err := age.Encrypt(&encrypted, c.to)
		if err != nil || w.Close() != nil {
			t.Fatal(err)
		}
		with, err := keys.Identities()
		if err == nil {
			_, err = age.Decrypt(&encrypted, with...)
		}
		if (err == nil) != c.opens {
			t.Errorf("%s: %v", name, err)
		}
	}
}
