package backup

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"filippo.io/age"

	"holdfast/internal/cli/display"
)

// maxFailure limits the length of the text that Failure returns, because managers send it to each other every second.
const maxFailure = 512

// Failure returns why backups fail at present, or "" if no failure is known.
func (s *Schedule) Failure() string {
	if text := s.failure.Load(); text != nil {
		return *text
	}
	return ""
}

// setFailure records the outcome of the latest attempt.
func (s *Schedule) setFailure(err error) {
	var text string
	if err != nil {
		text = display.CutBytes(strings.ReplaceAll(err.Error(), "\n", "; "), maxFailure, "")
	}
	s.failure.Store(&text)
}

// check finds the mistakes that would make every backup fail, without waiting until one is due. It creates the directory, but not its
// parent, which may be on a disk that is not mounted.
func (s *Schedule) check() error {
	if _, err := age.Encrypt(io.Discard, s.To...); err != nil {
		return fmt.Errorf("cannot encrypt with the backup keys: %w", err)
	}
	if err := os.Mkdir(s.Dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	probe, err := os.CreateTemp(s.Dir, ".holdfast-check-")
	if err != nil {
		if failed, ok := errors.AsType[*fs.PathError](err); ok {
			err = failed.Err // the random name would only confuse
		}
		return fmt.Errorf("cannot write to %s: %w", s.Dir, err)
	}
	return errors.Join(probe.Close(), os.Remove(probe.Name()))
}
