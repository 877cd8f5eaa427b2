package backupfile

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"filippo.io/age"

	"holdfast/errkind"
)

// Recipients returns those who shall be able to read a backup: keys that begin with age1, and those in files, one a line.
func Recipients(keys, files []string) ([]age.Recipient, error) {
	var all []age.Recipient
	for _, key := range keys {
		found, err := age.ParseRecipients(strings.NewReader(key))
		if err != nil {
			return nil, errkind.Field("--recipient", "is not the key of a recipient, which begins with age1") // without the key: it may be a private one
		}
		all = append(all, found...)
	}
	for _, name := range files {
		f, err := os.Open(name)
		if err != nil {
			return nil, errkind.Field("--recipients-file", "%v", err)
		}
		found, err := age.ParseRecipients(f)
		if err = errors.Join(err, f.Close()); err != nil {
			return nil, errkind.Field("--recipients-file", "%s: %v", name, err)
		}
		all = append(all, found...)
	}
	return all, nil
}

// ReadPassphrase reads a passphrase from a file. Space around it does not count.
func ReadPassphrase(file string) (string, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return "", errkind.Field("--passphrase-file", "%v", err)
	}
	text := strings.TrimSpace(string(data))
	if text == "" {
		return "", errkind.Field("--passphrase-file", "%s is empty", file)
	}
	return text, nil
}

// Keys say how to decrypt a backup.
type Keys struct {
	IdentityFile   string // of age, with private keys
	PassphraseFile string
	// Ask asks the user for the passphrase, if a backup needs one and there is no file with it. It may be nil.
	Ask func() (string, error)
}

// Identities returns what Open needs.
func (k Keys) Identities() ([]age.Identity, error) {
	var all []age.Identity
	if k.IdentityFile != "" {
		f, err := os.Open(k.IdentityFile)
		if err != nil {
			return nil, errkind.Field("--identity-file", "%v", err)
		}
		all, err = age.ParseIdentities(f)
		if err = errors.Join(err, f.Close()); err != nil {
			return nil, errkind.Field("--identity-file", "%s: %v", k.IdentityFile, err)
		}
	}
	ask := k.Ask
	if k.PassphraseFile != "" {
		ask = func() (string, error) { return ReadPassphrase(k.PassphraseFile) }
	}
	return append(all, passphrase{ask}), nil
}

// passphrase is an age.Identity that gets its passphrase when a backup needs one.
type passphrase struct{ ask func() (string, error) }

// Unwrap implements age.Identity.
func (p passphrase) Unwrap(stanzas []*age.Stanza) ([]byte, error) {
	if len(stanzas) != 1 || stanzas[0].Type != "scrypt" {
		return nil, fmt.Errorf("%w: no passphrase is needed", age.ErrIncorrectIdentity)
	}
	if p.ask == nil {
		return nil, errkind.New(errkind.Invalid, "a passphrase is needed").WithHint("give the file that has it with --passphrase-file")
	}
	text, err := p.ask()
	if err != nil {
		return nil, err
	}
	i, err := age.NewScryptIdentity(text)
	if err != nil {
		return nil, err
	}
	return i.Unwrap(stanzas)
}
