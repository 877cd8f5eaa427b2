package backupfile

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"filippo.io/age"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"holdfast/errkind"
	"holdfast/internal/host/textfile"
)

// Recipients returns those who shall be able to read a backup: keys that begin with age1, and those in files, one a line.
func Recipients(keys, files []string) ([]age.Recipient, error) {
	var all []age.Recipient
	for _, key := range keys {
		found, err := age.ParseRecipients(trimmedLines(key))
		if err != nil {
			// without the key: it may be a private one
			return nil, errkind.Field("--recipient", "is not an age public key, which begins with age1")
		}
		all = append(all, found...)
	}
	for _, name := range files {
		text, err := textfile.Read(name)
		if err != nil {
			return nil, errkind.Field("--recipients-file", "cannot read the public keys: %v", textfile.Unnamed(err))
		}
		found, err := age.ParseRecipients(trimmedLines(text))
		if err != nil {
			return nil, errkind.Field("--recipients-file", "%s: %v", name, err)
		}
		all = append(all, found...)
	}
	return all, nil
}

// trimmedLines returns the lines of a text without the space around them, which age does not accept.
func trimmedLines(text string) io.Reader {
	var b strings.Builder
	for line := range strings.Lines(text) {
		b.WriteString(strings.TrimSpace(line) + "\n")
	}
	return strings.NewReader(b.String())
}

// ReadPassphrase reads a passphrase from a file. Space around it does not count.
func ReadPassphrase(file string) (string, error) {
	all, err := passphrasesIn(file)
	if err != nil {
		return "", err
	}
	return all[0], nil
}

// passphrasesIn returns the text of a file. The other readings with which old backups are encrypted follow, as far as they differ.
func passphrasesIn(file string) ([]string, error) {
	data, err := textfile.Raw(file)
	if err != nil {
		return nil, errkind.Field("--passphrase-file", "cannot read the passphrase: %v", textfile.Unnamed(err))
	}
	text, err := textfile.Decode(data)
	if err != nil { // random bytes are a good passphrase
		text = string(data)
	}
	text = strings.TrimSpace(text)
	if text == "" {
		return nil, errkind.Field("--passphrase-file", "%s is empty", file)
	}

	readings := []string{text}
	for _, earlier := range []string{strings.TrimSpace(guessedText(data)), strings.TrimSpace(string(data))} {
		if earlier != "" && !slices.Contains(readings, earlier) {
			readings = append(readings, earlier)
		}
	}
	return readings, nil
}

// guessedText reads a passphrase as releases up to 0.8.0 did. They took a zero in the first two bytes for UTF-16, and a CR for the end of
// a line in a file without LF. A random file can look like either.
func guessedText(data []byte) string {
	switch {
	case len(data) < 2:
	case data[0] != 0 && data[1] == 0:
		data = append([]byte("\xff\xfe"), data...)
	case data[0] == 0 && data[1] != 0:
		data = append([]byte("\xfe\xff"), data...)
	}

	text, _, err := transform.String(unicode.BOMOverride(transform.Nop), string(data))
	if err != nil {
		return ""
	}
	if !strings.Contains(text, "\n") {
		return strings.ReplaceAll(text, "\r", "\n")
	}
	return strings.ReplaceAll(text, "\r\n", "\n")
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
		text, err := textfile.Read(k.IdentityFile)
		if err != nil {
			return nil, errkind.Field("--identity-file", "cannot read the private key: %v", textfile.Unnamed(err))
		}
		if all, err = age.ParseIdentities(trimmedLines(text)); err != nil {
			return nil, errkind.Field("--identity-file", "%s: %v", k.IdentityFile, err)
		}
	}
	var p passphrase
	switch {
	case k.PassphraseFile != "":
		p.ask = sync.OnceValues(func() ([]string, error) { return passphrasesIn(k.PassphraseFile) }) // it may be a pipe
	case k.Ask != nil:
		p.ask = func() ([]string, error) {
			text, err := k.Ask()
			return []string{text}, err
		}
	}
	return append(all, p), nil
}

// passphrase is an age.Identity that gets its passphrase when a backup needs one.
type passphrase struct{ ask func() ([]string, error) }

// Unwrap implements age.Identity.
func (p passphrase) Unwrap(stanzas []*age.Stanza) ([]byte, error) {
	if len(stanzas) != 1 || stanzas[0].Type != "scrypt" {
		return nil, fmt.Errorf("%w: no passphrase is needed", age.ErrIncorrectIdentity)
	}
	if p.ask == nil {
		return nil, errkind.New(errkind.Invalid, "the backup's passphrase is required").
			WithHint("pass a file that contains the passphrase with --passphrase-file")
	}
	texts, err := p.ask()
	if err != nil {
		return nil, err
	}
	var key []byte
	for _, text := range texts {
		var i *age.ScryptIdentity
		if i, err = age.NewScryptIdentity(text); err != nil {
			break
		}
		key, err = i.Unwrap(stanzas)
		if !errors.Is(err, age.ErrIncorrectIdentity) {
			break
		}
	}
	return key, err
}
