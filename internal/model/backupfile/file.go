package backupfile

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"filippo.io/age"

	"holdfast/errkind"
	"holdfast/internal/host/durable"
)

// Create writes an encrypted file, and returns its size. It replaces an older one only once it is complete.
func Create(path string, to []age.Recipient, write func(io.Writer) error) (size int64, err error) {
	if old, err := os.Lstat(path); err == nil && !old.Mode().IsRegular() {
		return 0, errkind.New(errkind.Exists, "%s exists and is not a regular file", path)
	}
	err = durable.Write(path, func(f *os.File) error {
		w, err := age.Encrypt(f, to...)
		if err == nil {
			err = write(w)
		}
		if err == nil {
			err = w.Close()
		}
		if err == nil {
			size, err = f.Seek(0, io.SeekCurrent)
		}
		return err
	})
	return size, err
}

// File is a backup in a file.
type File struct {
	*Reader
	Size int64 // of the encrypted file
	file *os.File
}

// Close closes the file.
func (f *File) Close() error { return f.file.Close() }

// ageIntro is how every file that age has encrypted begins.
const ageIntro = "age-encryption.org/"

// Open opens a backup with the first identity that fits, and reads its header.
func Open(path string, with ...age.Identity) (_ *File, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("cannot read the backup: %w", err)
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, f.Close())
		}
	}()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	in := bufio.NewReader(f)
	start, err := in.Peek(len(ageIntro))
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("cannot read the backup: %w", err)
	}
	if string(start) != ageIntro {
		return nil, errkind.New(errkind.Invalid, "%s is not a backup: it does not begin with an age encryption header", path)
	}
	text, err := age.Decrypt(in, with...)
	if err != nil {
		return nil, notDecrypted(path, err)
	}
	r, err := NewReader(decrypted{text})
	if err != nil {
		return nil, err
	}
	return &File{Reader: r, Size: info.Size(), file: f}, nil
}

func notDecrypted(path string, err error) error {
	none, ok := errors.AsType[*age.NoIdentityMatchError](err)
	_, explained := errors.AsType[*errkind.Error](err)
	switch {
	case explained:
		return err
	case !ok:
		return errkind.New(errkind.Invalid, "%s cannot be decrypted: %v", path, err)
	case slices.Contains(none.StanzaTypes, "scrypt"):
		return errkind.New(errkind.NotAllowed, "%s is encrypted with a different passphrase", path)
	}
	return errkind.New(errkind.NotAllowed, "%s is encrypted for different keys", path).
		WithHint("pass the private key of one of the backup's recipients with --identity-file")
}

// decrypted is what age has decrypted. It returns errors that say what is wrong with the backup.
type decrypted struct{ io.Reader }

// Read implements io.Reader.
func (d decrypted) Read(p []byte) (int, error) {
	n, err := d.Reader.Read(p)
	switch {
	case err == nil, errors.Is(err, io.EOF):
		return n, err
	case errors.Is(err, io.ErrUnexpectedEOF):
		return n, damaged("the file is truncated")
	}
	return n, damaged("%v", err)
}
