package swarmdir

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/crypto/nacl/secretbox"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/ca"
)

const (
	keySize   = 32
	nonceSize = 24

	// The headers of the node's key.
	headerDataKey    = "raft-dek"
	headerPendingKey = "raft-dek-pending" // the next data key; the newest records may be encrypted with it already
	headerUnlockKey  = "kek-version"      // the version of the cluster object that the unlock key is from
)

// ErrLocked is the cause of the error that Read returns if it needs the unlock key, or another one.
var ErrLocked = errors.New("the swarm is locked")

var errKey = errors.New("none of the keys can decrypt the data")

func newKey() *[keySize]byte {
	var key [keySize]byte
	rand.Read(key[:])
	return &key
}

// seal encrypts data with a key, or leaves it as it is if there is no key.
func seal(data []byte, key *[keySize]byte) ([]byte, error) {
	r := api.MaybeEncryptedRecord{Data: data}
	if key != nil {
		var nonce [nonceSize]byte
		rand.Read(nonce[:])
		r.Algorithm, r.Nonce = api.MaybeEncryptedRecord_SECRETBOX_SALSA20_POLY1305, nonce[:]
		r.Data = secretbox.Seal(nil, data, &nonce, key)
	}
	return r.Marshal()
}

// open decrypts what seal returned, with the key that fits.
func open(sealed []byte, keys ...*[keySize]byte) ([]byte, error) {
	var r api.MaybeEncryptedRecord
	if err := r.Unmarshal(sealed); err != nil {
		return nil, fmt.Errorf("encrypted data: %w", err)
	}
	switch r.Algorithm {
	case api.MaybeEncryptedRecord_NONE:
		return r.Data, nil
	case api.MaybeEncryptedRecord_SECRETBOX_SALSA20_POLY1305:
		if len(r.Nonce) != nonceSize {
			return nil, fmt.Errorf("encrypted data: the nonce has %d bytes, not %d", len(r.Nonce), nonceSize)
		}
		for _, key := range keys {
			if data, ok := secretbox.Open(nil, r.Data, (*[nonceSize]byte)(r.Nonce), key); ok {
				return data, nil
			}
		}
		return nil, errKey
	case api.MaybeEncryptedRecord_FERNET_AES_128_CBC:
		return nil, errkind.New(errkind.Refused, "the engine runs in FIPS mode and encrypts its state with Fernet, which is not supported")
	}
	return nil, errkind.New(errkind.Refused, "the state is encrypted with the unknown algorithm %d", r.Algorithm)
}

// dataKeys returns the keys of the log and the snapshots from the headers of the node's key.
func dataKeys(file []byte, unlockKey string) ([]*[keySize]byte, error) {
	block, _ := pem.Decode(file)
	if block == nil {
		return nil, errors.New("no PEM-encoded private key found")
	}
	var unlock []*[keySize]byte
	if unlockKey != "" {
		key, err := ca.ParseUnlockKey(unlockKey)
		if err != nil {
			return nil, locked("invalid unlock key: expected the form SWMKEY-1-…")
		}
		unlock = append(unlock, (*[keySize]byte)(key))
	}
	var all []*[keySize]byte
	for _, header := range []string{headerPendingKey, headerDataKey} {
		if block.Headers[header] == "" {
			continue
		}
		sealed, err := base64.StdEncoding.DecodeString(block.Headers[header])
		if err != nil {
			return nil, fmt.Errorf("header %s: %w", header, err)
		}
		key, err := open(sealed, unlock...)
		switch {
		case errors.Is(err, errKey) && unlock == nil:
			return nil, locked("the swarm's managers are locked, and the unlock key is needed to read their state")
		case errors.Is(err, errKey):
			return nil, locked("the unlock key is incorrect")
		case err != nil:
			return nil, err
		case len(key) != keySize:
			return nil, fmt.Errorf("header %s: the key has %d bytes, not %d", header, len(key), keySize)
		}
		all = append(all, (*[keySize]byte)(key))
	}
	if all == nil {
		return nil, errNoManager()
	}
	return slices.Clip(all), nil
}

func locked(format string) error {
	err := errkind.New(errkind.NotAllowed, "%s", format).
		WithHint("print the key on a running manager: docker swarm unlock-key. " +
			"A manager that was down when the key was rotated needs the previous key")
	err.Err = ErrLocked
	return err
}

func errNoManager() error {
	return errkind.New(errkind.NotFound, "contains no state of a swarm manager").
		WithHint("pass the data root of a manager node, such as /var/lib/docker; workers do not store the swarm's state")
}
