package member

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/host/durable"
)

const hintRejoin = "run managerd follow --leave, and then follow the swarm again; the recorded history is kept"

// folder is a member's folder. It has the certificate with its key, and the roster.
type folder string

func (f folder) certificateFile() string { return filepath.Join(string(f), "certificate.pem") }
func (f folder) rosterFile() string      { return filepath.Join(string(f), "members.json") }

// voterLog returns the directory in which a voter has kept its copy of the swarm's Raft log.
func (f folder) voterLog() string { return filepath.Join(string(f), "raft") }

// certificate returns the member's certificate, or an empty bundle if there is none.
func (f folder) certificate() (ca.Bundle, error) {
	data, err := os.ReadFile(f.certificateFile())
	if errors.Is(err, fs.ErrNotExist) {
		return ca.Bundle{}, nil
	}
	var b ca.Bundle
	if err == nil {
		b, err = ca.ParseBundle(data)
	}
	if err != nil {
		return b, errkind.New(errkind.Refused, "this manager's certificate for the swarm cannot be read from %s: %v", f.certificateFile(), err).
			WithHint(hintRejoin)
	}
	return b, nil
}

func (f folder) setCertificate(b ca.Bundle) error {
	if err := durable.WriteFile(f.certificateFile(), b.Encode()); err != nil {
		return fmt.Errorf("write this manager's certificate for the swarm: %w", err)
	}
	return nil
}

// credentials returns the certificate, ready for use.
func (f folder) credentials() (*ca.Keychain, ca.Bundle, error) {
	keys := newKeychain()
	b, err := f.certificate()
	if err == nil && len(b.Chain) == 0 {
		err = errNotJoined()
	}
	if err != nil {
		return nil, b, err
	}
	if err := keys.Replace(b); err != nil {
		return nil, b, errkind.New(errkind.Refused, "the swarm does not accept this manager's certificate any more: %v", err).
			WithHint("on a manager of the swarm, remove the follower's node: docker node demote NODE && docker node rm --force NODE; " +
				"then follow the swarm again")
	}
	return keys, b, nil
}

func errNotJoined() error {
	return errkind.New(errkind.Refused, "this manager has not joined a swarm").
		WithHint("to follow a swarm, run: managerd follow HOST:2377 --token TOKEN")
}
